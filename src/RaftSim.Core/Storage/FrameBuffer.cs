using System.Buffers.Binary;
using System.Text;

namespace RaftSim.Storage;

/// <summary>
/// Batches that wait to be written, already encoded as consecutive frames. The headers of the frames are filled in last.
/// </summary>
internal sealed class FrameBuffer
{
    // A buffer that grew beyond this size for a large batch is released instead of kept forever.
    private const int RetainedBytesMax = 4 << 20;
    private const int InitialBytes = 16 << 10;
    private const int EntryHeaderBytes = sizeof(ulong) + sizeof(byte) + sizeof(uint);

    private readonly List<Frame> _frames = [];
    private byte[] _bytes = [];
    private int _length;
    private int _next;

    [Flags]
    internal enum Parts : byte
    {
        None = 0,
        Cluster = 1,
        HardState = 2,
        TruncateFrom = 4,
        Entries = 8,
        RestartAt = 16,
        EngineState = 32,
        Promise = 64,
    }

    /// <summary>Whether no frame is waiting.</summary>
    internal bool IsEmpty => _next == _frames.Count;

    /// <summary>The size of the first waiting frame in bytes.</summary>
    internal int FirstFrameBytes => _frames[_next].Length;

    /// <summary>
    /// Encodes a batch and adds it after the others. <paramref name="checkpoint"/> is the state of the log including this batch.
    /// </summary>
    internal void Add(in LogBatch batch, in LogCheckpoint checkpoint)
    {
        int bodyLength = BodyLength(batch, out int entries);
        int frameLength = LogFormat.FrameBytes(bodyLength);
        int start = _length;
        if (_bytes.Length - start < frameLength)
        {
            long doubled = Math.Max(InitialBytes, Math.Min(_bytes.Length * 2L, Array.MaxLength));
            Array.Resize(ref _bytes, Math.Max(checked(start + frameLength), (int)doubled));
        }

        Span<byte> frame = _bytes.AsSpan(start, frameLength);
        Encode(batch, entries, frame.Slice(LogFormat.FrameHeaderBytes, bodyLength));
        frame[(LogFormat.FrameHeaderBytes + bodyLength)..].Clear();
        _length = start + frameLength;
        _frames.Add(new(start, frameLength, bodyLength, batch.Sequence, entries, checkpoint));
    }

    /// <summary>Returns how many frames fit into <paramref name="available"/> bytes, and how many bytes they need.</summary>
    internal int CountThatFit(long available, out int bytes)
    {
        int count = 0;
        bytes = 0;
        for (int i = _next; i < _frames.Count && _frames[i].Length <= available - bytes; i++)
        {
            bytes += _frames[i].Length;
            count++;
        }

        return count;
    }

    /// <summary>Records the locations of the first frames, which are about to be written at an offset of a segment.</summary>
    internal void RecordExtents(int count, ulong segment, long offset, LogExtents extents)
    {
        for (int i = _next; i < _next + count; i++)
        {
            Frame frame = _frames[i];
            LogIndex last = frame.LogCheckpoint.Last.Index;
            LogIndex first = new(last.Next.Value - (ulong)frame.Entries);
            extents.Add(new(segment, offset, offset + frame.Length, first, last));
            offset += frame.Length;
        }
    }

    /// <summary>
    /// Takes the first <paramref name="count"/> frames and completes their headers for the offset at which they will be written.
    /// </summary>
    internal ReadOnlyMemory<byte> Take(
        int count, ulong firstOrdinal, ulong syncedThrough, long allocatedTo, uint salt, long offset, out Frame last)
    {
        int start = _frames[_next].Start;
        last = default;
        for (int i = 0; i < count; i++)
        {
            last = _frames[_next++];
            Span<byte> frame = _bytes.AsSpan(last.Start, last.Length);
            FrameHeader header = new(
                FrameKind.Batch,
                last.BodyLength,
                Crc32C.Compute(frame[LogFormat.FrameHeaderBytes..]),
                firstOrdinal + (ulong)i,
                syncedThrough,
                allocatedTo);
            LogFormat.WriteFrameHeader(frame, header, salt, offset + (last.Start - start));
        }

        return _bytes.AsMemory(start, last.Start + last.Length - start);
    }

    /// <summary>Drops the taken frames once they are written.</summary>
    internal void Clear()
    {
        Invariant.Require(IsEmpty);
        if (_length == 0)
        {
            return;
        }

        _frames.Clear();
        _length = 0;
        _next = 0;
        if (_bytes.Length > RetainedBytesMax)
        {
            _bytes = [];
        }
    }

    private static int BodyLength(in LogBatch batch, out int entries)
    {
        long length = 1;
        if (batch.Cluster is not null)
        {
            length += 2 * sizeof(ulong);
        }

        if (batch.HardState is { } hard)
        {
            length += sizeof(ulong) + sizeof(ushort) + Encoding.UTF8.GetByteCount(hard.Vote.ToString());
        }

        if (batch.RestartAt is not null)
        {
            length += 2 * sizeof(ulong);
        }

        if (batch.TruncateFrom is not null)
        {
            length += sizeof(ulong);
        }

        if (batch.EngineState is { } state)
        {
            length += sizeof(int) + state.Length;
        }

        if (batch.Promise is { } promise)
        {
            length += sizeof(int) + promise.Length;
        }

        entries = 0;
        foreach (ReadOnlyMemory<LogEntry> slice in batch.Entries.Span)
        {
            entries += slice.Length;
            foreach (ref readonly LogEntry entry in slice.Span)
            {
                length += EntryHeaderBytes + entry.Payload.Length;
            }
        }

        if (entries != 0)
        {
            length += sizeof(uint) + sizeof(ulong);
        }

        if (length > Limits.LogFrameBytesMax - LogFormat.FrameHeaderBytes - LogFormat.FrameAlignment)
        {
            throw new ArgumentException(
                $"a batch of {length} bytes is over the limit of {Limits.LogFrameBytesMax}",
                nameof(batch));
        }

        return (int)length;
    }

    private static void Encode(in LogBatch batch, int entries, Span<byte> body)
    {
        ref byte parts = ref body[0];
        parts = (byte)Parts.None;
        int at = 1;
        if (batch.Cluster is { } cluster)
        {
            parts |= (byte)Parts.Cluster;
            BinaryPrimitives.WriteUInt64LittleEndian(body[at..], cluster.High);
            BinaryPrimitives.WriteUInt64LittleEndian(body[(at + 8)..], cluster.Low);
            at += 16;
        }

        if (batch.HardState is { } hard)
        {
            parts |= (byte)Parts.HardState;
            BinaryPrimitives.WriteUInt64LittleEndian(body[at..], hard.Term.Value);
            int vote = Encoding.UTF8.GetBytes(hard.Vote.ToString(), body[(at + 10)..]);
            BinaryPrimitives.WriteUInt16LittleEndian(body[(at + 8)..], checked((ushort)vote));
            at += 10 + vote;
        }

        if (batch.RestartAt is { } start)
        {
            parts |= (byte)Parts.RestartAt;
            BinaryPrimitives.WriteUInt64LittleEndian(body[at..], start.Index.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(body[(at + 8)..], start.Term.Value);
            at += 16;
        }

        if (batch.TruncateFrom is { } from)
        {
            parts |= (byte)Parts.TruncateFrom;
            BinaryPrimitives.WriteUInt64LittleEndian(body[at..], from.Value);
            at += 8;
        }

        if (batch.EngineState is { } state)
        {
            parts |= (byte)Parts.EngineState;
            BinaryPrimitives.WriteInt32LittleEndian(body[at..], state.Length);
            state.CopyTo(body[(at + sizeof(int))..]);
            at += sizeof(int) + state.Length;
        }

        if (batch.Promise is { } promise)
        {
            parts |= (byte)Parts.Promise;
            BinaryPrimitives.WriteInt32LittleEndian(body[at..], promise.Length);
            promise.CopyTo(body[(at + sizeof(int))..]);
            at += sizeof(int) + promise.Length;
        }

        if (entries > 0)
        {
            parts |= (byte)Parts.Entries;
            EncodeEntries(batch.Entries.Span, entries, body[at..]);
        }
    }

    private static void EncodeEntries(ReadOnlySpan<ReadOnlyMemory<LogEntry>> slices, int entries, Span<byte> body)
    {
        BinaryPrimitives.WriteInt32LittleEndian(body, entries);
        int at = sizeof(uint) + sizeof(ulong);
        bool first = true;
        foreach (ReadOnlyMemory<LogEntry> slice in slices)
        {
            foreach (ref readonly LogEntry entry in slice.Span)
            {
                if (first)
                {
                    BinaryPrimitives.WriteUInt64LittleEndian(body[sizeof(uint)..], entry.Index.Value);
                    first = false;
                }

                BinaryPrimitives.WriteUInt64LittleEndian(body[at..], entry.Term.Value);
                body[at + 8] = (byte)entry.Kind;
                BinaryPrimitives.WriteInt32LittleEndian(body[(at + 9)..], entry.Payload.Length);
                entry.Payload.Span.CopyTo(body[(at + EntryHeaderBytes)..]);
                at += EntryHeaderBytes + entry.Payload.Length;
            }
        }
    }

    internal readonly record struct Frame(
        int Start, int Length, int BodyLength, ulong Sequence, int Entries, LogCheckpoint LogCheckpoint);
}
