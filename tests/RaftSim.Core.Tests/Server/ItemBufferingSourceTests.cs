using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests states whose sources write only whole items.</summary>
public sealed class ItemBufferingSourceTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(13)]
    [InlineData(4_096)]
    [InlineData(5_001)]
    public void No_item_is_lost_at_the_end_of_a_chunk(int chunk)
    {
        using ItemBufferingSource state = new(new Numbers(2_000));
        List<byte> all = [];
        byte[] buffer = new byte[chunk];
        int filled;
        do
        {
            filled = new SnapshotOp(1, SnapshotOpKind.Read, Buffer: buffer).Fill(state);
            all.AddRange(buffer[..filled]);
        }
        while (filled == chunk);

        Assert.Equal(Enumerable.Range(0, 2_000).SelectMany(number => BitConverter.GetBytes((long)number)), all);
    }

    private sealed class Numbers(int count) : ISnapshotSource
    {
        private int _next;

        public int Read(Span<byte> buffer)
        {
            int length = 0;
            for (; length + sizeof(long) <= buffer.Length && _next < count; length += sizeof(long))
            {
                BitConverter.TryWriteBytes(buffer[length..], (long)_next++);
            }

            return length;
        }

        public void Dispose()
        {
        }
    }
}
