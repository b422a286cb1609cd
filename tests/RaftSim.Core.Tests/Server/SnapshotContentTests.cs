using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Splitting a state into the chunks of a snapshot and restoring it from them.</summary>
public sealed class SnapshotContentTests
{
    private const int ChunkBytes = 64;

    private static readonly int[] _lengths =
    [
        0, 1, ChunkBytes - 1, ChunkBytes, ChunkBytes + 1, (3 * ChunkBytes) - 1, 3 * ChunkBytes, (3 * ChunkBytes) + 1,
    ];

    [Fact]
    public void A_captured_snapshot_is_restored()
    {
        int atTheEnd = 0;
        for (int configuration = 0; configuration <= 4 * ChunkBytes; configuration++)
        {
            foreach (int length in _lengths)
            {
                SnapshotManifest manifest = Manifest(configuration);
                byte[] state = [.. Enumerable.Range(0, length).Select(i => (byte)(i + configuration))];
                byte[] prefix = SnapshotPrefix.Of(SnapshotMap.Encode(manifest));

                List<byte[]> chunks = Take(manifest, state, out SnapshotInProgress taking);
                byte[] restored = Restore(chunks, taking.Stored, out SnapshotContent restore);

                string what = $"a manifest with {configuration} bytes, a state of {length}";
                Assert.True(state.AsSpan().SequenceEqual(restored), what);
                Assert.True(SnapshotMap.Encode(restore.Manifest!).AsSpan().SequenceEqual(prefix.AsSpan(4)), what);
                Assert.Equal(prefix.Length + length, taking.Length);
                Assert.Equal(taking.Length, restore.Length);
                Assert.Equal(taking.Length, restore.Handle.Length);
                Assert.Equal(taking.Handle.Last, restore.Handle.Last);

                // The last chunk is always short, and may be empty, because its length marks it as the last.
                Assert.Equal((prefix.Length + length) / ChunkBytes, chunks.Count - 1);
                atTheEnd += (prefix.Length + length) % ChunkBytes == 0 ? 1 : 0;
            }
        }

        Assert.True(atTheEnd > 20, $"{atTheEnd} contents of whole chunks show little");
    }

    [Fact]
    public void A_truncated_manifest_is_not_accepted()
    {
        byte[] prefix = SnapshotPrefix.Of(SnapshotMap.Encode(Manifest(100)));
        for (int length = 0; length < prefix.Length; length++)
        {
            SnapshotContent restore = new(Stored);
            Assert.True(restore.Consume(prefix.AsMemory(0, length)).IsEmpty);
            Assert.Null(restore.Manifest);
        }
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(int.MaxValue)]
    [InlineData((64 << 20) + 1)]
    public void An_absurd_length_is_reported_as_corruption(int length)
    {
        SnapshotContent restore = new(Stored);

        Assert.True(restore.Consume(BitConverter.GetBytes(length)).IsEmpty);
        Assert.True(restore.Consume(new byte[100]).IsEmpty);
        Assert.Null(restore.Manifest);
        Assert.Equal($"the snapshot's manifest cannot have {length} bytes", restore.ManifestError);
    }

    [Fact]
    public void A_manifest_that_cannot_be_read_is_corruption()
    {
        SnapshotContent restore = new(Stored);

        InvariantException fault = Assert.Throws<InvariantException>(
            () => restore.Consume(SnapshotPrefix.Of([0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff])));
        Assert.StartsWith("the beginning of a snapshot cannot be read: ", fault.Message, StringComparison.Ordinal);
    }

    private static StoredSnapshot Stored => new(new(1, 2), new(7, 8), new(new(50), new(3)), ChunkBytes);

    private static SnapshotManifest Manifest(int bytes) =>
        new(new(12), Enumerable.Range(0, bytes).Select(i => (byte)(i * 7)).ToArray(), null, new(3), new(9), Duration.Seconds(4));

    private static List<byte[]> Take(SnapshotManifest manifest, byte[] state, out SnapshotInProgress taking)
    {
        taking = new(1, new(Stored.Last, new(12), default, 0), Stored, manifest);
        taking.MarkCaptured(manifest.Checksum);
        List<byte[]> chunks = [];
        int read = 0;
        bool isLast;
        do
        {
            Memory<byte> room = taking.NextChunk();
            int count = Math.Min(room.Length, state.Length - read);
            state.AsMemory(read, count).CopyTo(room);
            read += count;
            ReadOnlyMemory<byte> chunk = taking.Seal(count);
            Assert.Null(SnapshotFormat.CheckChunk(chunk.Span, Stored, (ulong)chunks.Count, out int length, out isLast));
            Assert.Equal(chunk.Length, length);
            chunks.Add(chunk.ToArray());
        }
        while (!isLast);
        Assert.Equal(state.Length, read);
        return chunks;
    }

    private static byte[] Restore(List<byte[]> chunks, in StoredSnapshot stored, out SnapshotContent restore)
    {
        restore = new(stored);
        List<byte> restored = [];
        foreach (byte[] chunk in chunks)
        {
            restored.AddRange(restore.Consume(chunk.AsMemory(SnapshotFormat.ChunkHeaderBytes)).Span);
        }

        return [.. restored];
    }
}
