using System.Buffers.Binary;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Encodes idempotency keys as blocks, which follow the client sessions in snapshots, checkpoints and archives. The format is in
/// docs/internals/STORAGE.md.
/// </summary>
internal static class KeyBlocks
{
    // No protobuf message begins with this byte, so it tells a block from a session.
    private const byte Marker = 0;
    private const byte Format = 1;
    private const int HeaderBytes = 10;
    private const int KeysPerBlock = 64;

    // The offsets in a key.
    private const int SentOffset = 16;
    private const int ShortenedOffset = 24;
    private const int IndexOffset = 32;
    private const int RemainingOffset = 40;
    private const int OutcomeOffset = 48;
    private const int LengthOffset = 49;
    private const int ResultOffset = 51;

    /// <summary>Returns the encoded size of a key.</summary>
    public static int SizeOf(StoredKey key) => ResultOffset + key.Result.Length;

    /// <summary>Returns the size of the blocks of a table, with their lengths.</summary>
    public static long SizeOf(KeyTable table) =>
        table.Bytes + ((table.Count + KeysPerBlock - 1L) / KeysPerBlock * (SnapshotPrefix.LengthBytes + HeaderBytes));

    /// <summary>Returns whether a part of a snapshot is a block of keys.</summary>
    public static bool IsBlock(ReadOnlySpan<byte> part) => part is [Marker, ..];

    /// <summary>Returns the blocks, each with its length. A block is encoded only when it is read.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Encode(CapturedKeys captured) =>
        captured.Keys.Chunk(KeysPerBlock).Select(keys => Encode(captured.Now, keys));

    /// <summary>Adds the keys of a block to a table. Throws <see cref="InvariantException"/> if the bytes are invalid.</summary>
    public static void Decode(ReadOnlySpan<byte> block, KeyTable table)
    {
        Invariant.Require(block.Length >= HeaderBytes, "a block of idempotency keys must have a header");
        Invariant.Require(block[1] == Format, $"idempotency keys have format {block[1]}, but this program supports {Format}");
        Duration now = StoredNumbers.ClockOf(BinaryPrimitives.ReadUInt64LittleEndian(block[2..]));
        Invariant.Require(table.Count == 0 || now == table.Now, "all blocks of idempotency keys must have the same time");
        table.Advance(now);
        for (ReadOnlySpan<byte> rest = block[HeaderBytes..]; !rest.IsEmpty;)
        {
            Invariant.Require(
                table.Count < KeyTable.CountMax, "a snapshot must not contain more idempotency keys than can be live");
            StoredKey key = Read(rest, now);
            table.Add(key);
            rest = rest[SizeOf(key)..];
        }
    }

    private static ReadOnlyMemory<byte> Encode(Duration now, StoredKey[] keys)
    {
        int length = HeaderBytes + keys.Sum(static key => SizeOf(key));
        byte[] bytes = new byte[SnapshotPrefix.LengthBytes + length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, length);
        Span<byte> block = bytes.AsSpan(SnapshotPrefix.LengthBytes);
        block[0] = Marker;
        block[1] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(block[2..], now.Nanos);
        Span<byte> rest = block[HeaderBytes..];
        foreach (StoredKey key in keys)
        {
            Write(rest, key, now);
            rest = rest[SizeOf(key)..];
        }

        return bytes;
    }

    private static void Write(Span<byte> bytes, StoredKey key, Duration now)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, key.Id);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[SentOffset..], key.Command.Sent);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[ShortenedOffset..], key.Command.Shortened);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[IndexOffset..], key.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[RemainingOffset..], (key.ExpiresAt - now).Nanos);
        bytes[OutcomeOffset] = (byte)key.Outcome;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[LengthOffset..], (ushort)key.Result.Length);
        key.Result.CopyTo(bytes[ResultOffset..]);
    }

    private static StoredKey Read(ReadOnlySpan<byte> bytes, Duration now)
    {
        const string truncated = "a block of idempotency keys must not end inside a key";
        Invariant.Require(bytes.Length >= ResultOffset, truncated);
        int resultBytes = BinaryPrimitives.ReadUInt16LittleEndian(bytes[LengthOffset..]);
        Invariant.Require(bytes.Length >= ResultOffset + resultBytes, truncated);
        Duration remaining = new(BinaryPrimitives.ReadInt64LittleEndian(bytes[RemainingOffset..]));
        KeyOutcome outcome = (KeyOutcome)bytes[OutcomeOffset];
        Invariant.Require(
            remaining >= Duration.Zero && remaining <= KeyUse.LifetimeMax
                && Enum.IsDefined(outcome) && resultBytes <= Limits.IdempotencyResultBytesMax,
            "an idempotency key must have a valid lifetime, outcome and result");
        CommandFingerprint command = new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[SentOffset..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[ShortenedOffset..]));
        return new(
            BinaryPrimitives.ReadUInt128LittleEndian(bytes),
            command,
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[IndexOffset..])),
            now + remaining,
            outcome,
            bytes.Slice(ResultOffset, resultBytes).ToArray());
    }
}
