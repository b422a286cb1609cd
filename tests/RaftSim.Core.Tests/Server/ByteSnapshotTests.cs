using System.Text;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Snapshots of a state that fits into one array.</summary>
public sealed class ByteSnapshotTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(100)]
    public void A_state_is_transferred_in_pieces(int size)
    {
        string state = "before";
        using ISnapshotSource source = ByteSnapshot.Of("something"u8.ToArray());
        using ISnapshotSink sink = ByteSnapshot.Into(bytes => Encoding.UTF8.GetString(bytes.Span), read => state = read);
        byte[] piece = new byte[size];
        for (int length = source.Read(piece); length > 0; length = source.Read(piece))
        {
            sink.Write(piece.AsSpan(0, length));
        }

        sink.Verify();
        Assert.Equal("before", state);
        sink.Commit();
        Assert.Equal("something", state);
    }

    [Fact]
    public void A_state_that_cannot_be_read_is_rejected_before_it_replaces_anything()
    {
        int state = 1;
        using ISnapshotSink sink = ByteSnapshot.Into(
            bytes => int.Parse(bytes.Span, provider: null), read => state = read);
        sink.Write("one"u8);
        Assert.Throws<FormatException>(sink.Verify);
        Assert.Throws<FormatException>(sink.Commit);
        Assert.Equal(1, state);
    }
}
