using System.Buffers.Binary;
using System.Text;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests the limits of a saved state of variables.</summary>
public sealed class VariableSnapshotTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_largest_variable_is_loaded(bool hasManyItems)
    {
        // JSON escapes all of these characters. Each of the many keys has three of them.
        const string Escaped = "\0\u0001\u0002\u0003\u0004\u0005\u0006\a\v\u000e\u000f\u0010\u0011\u0012\u0013\u0014\u0015"
            + "\u0016\u0017\u0018\u0019\u001a\u001b\u001c\u001d\u001e\u001f\u007f";
        IEnumerable<string> keys = from a in Escaped from b in Escaped from c in Escaped select $"{a}{b}{c}";
        Dictionary<string, string> items = hasManyItems
            ? keys.Take(VariableRules.ItemBytesMax / 3).ToDictionary(static key => key, static _ => "", StringComparer.Ordinal)
            : new(StringComparer.Ordinal) { [""] = new('\0', VariableRules.ItemBytesMax) };
        Stamp last = new(ulong.MaxValue, long.MaxValue);
        HeldLock held = HeldLock.From(TimeSpan.FromDays(36_500), VariableRules.DefaultLock(new('\0', 1_024)));
        Variable largest = new(new('p', 128), items, last, last, held);
        VariableTable? loaded = null;
        using ISnapshotSource source = VariableSnapshot.Save(VariableTable.Empty.With(largest.Path, largest));
        using ISnapshotSink sink = VariableSnapshot.Load(table => loaded = table);

        byte[] buffer = new byte[4_096];
        for (int count = source.Read(buffer); count > 0; count = source.Read(buffer))
        {
            sink.Write(buffer.AsSpan(0, count));
        }

        sink.Verify();
        sink.Commit();
        Assert.Equal(items, loaded!.Find(largest.Path)!.Items);
    }

    [Theory]
    [InlineData("x")]
    [InlineData("x\n")]
    public void A_longer_line_is_refused_before_it_ends(string rest)
    {
        using ISnapshotSink sink = VariableSnapshot.Load(static _ => Assert.Fail("nothing is committed"));
        sink.Write(new byte[VariableSnapshot.LineBytesMax]);

        Exception refusal = Assert.Throws<InvalidDataException>(() => sink.Write(Encoding.ASCII.GetBytes(rest)));

        Assert.EndsWith("a line must be at most 1 MiB", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData((16 << 20) + 2, "whose limit is 16 MiB")]
    [InlineData(8 << 20, "items, more than 262144")]
    public async Task An_archive_with_a_huge_manifest_is_refused(int bytes, string cause)
    {
        // The manifest has an unknown field in every 16 bytes.
        byte[] state = [.. ArchiveFormat.Header(), .. new byte[sizeof(int) + bytes]];
        BinaryPrimitives.WriteInt32LittleEndian(state.AsSpan(ArchiveFormat.HeaderBytes), bytes);
        for (int at = ArchiveFormat.HeaderBytes + sizeof(int); at + 16 <= state.Length; at += 16)
        {
            (state[at], state[at + 1], state[at + 2]) = (0xa2, 0x06, 13);
        }

        string meta = $$"""{"Version":1,"Format":2,"ID":"1","Size":{{state.Length}},"StateMachine":"any"}""";
        await using MemoryStream archive = new(Archives.Of(Encoding.ASCII.GetBytes(meta), state));

        Exception refusal =
            await Assert.ThrowsAsync<InvalidDataException>(() => ArchiveFormat.ReadAsync(archive, Stream.Null, default));

        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
    }
}
