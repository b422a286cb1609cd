using System.Buffers.Binary;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The kinds of <see cref="ArchiveFrames"/>. The values are part of the wire format, so they must never change.
/// </summary>
internal enum ArchiveFrameKind : byte
{
    /// <summary>A saved state starts or restarts. Index and term in 8 bytes each, then the state machine's name.</summary>
    Begin = 1,

    /// <summary>The next bytes of the state.</summary>
    Part = 2,

    /// <summary>The request has succeeded. For a save, the last bytes of the state; for a restore, its report.</summary>
    End = 3,

    /// <summary>The request has failed. The reason, in UTF-8.</summary>
    Failure = 4,

    /// <summary>Restore progress: bytes sent and total bytes, in 8 bytes each.</summary>
    Progress = 5,
}

/// <summary>
/// The framed response to a save or restore, for a client that accepts <see cref="MediaType"/>. An archive cannot be sent
/// before it is complete, but frames can be streamed. A frame is its kind, its length, a CRC-32C over these and the
/// content, and then the content.
/// </summary>
/// <param name="stream">The response body.</param>
internal sealed class ArchiveFrames(Stream stream)
{
    /// <summary>The media type, including the format version.</summary>
    public const string MediaType = "application/vnd.raftsim.snapshot-frames.v1";

    private const int ChecksumOffset = 1 + sizeof(int);
    private const int PairBytes = 2 * sizeof(long);

    private readonly byte[] _header = new byte[ChecksumOffset + sizeof(uint)];

    /// <summary>The body of a restore's response, once its end has been read. It is usually empty.</summary>
    public ReadOnlyMemory<byte> RestoreReport { get; private set; }

    /// <summary>Writes a frame.</summary>
    public async Task WriteAsync(ArchiveFrameKind kind, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        _header[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(_header.AsSpan(1), content.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(_header.AsSpan(ChecksumOffset), ChecksumOf(content.Span));
        await stream.WriteAsync(_header, cancellation).ConfigureAwait(false);
        await stream.WriteAsync(content, cancellation).ConfigureAwait(false);
    }

    /// <summary>Writes a part of a saved state.</summary>
    public async Task WriteAsync(SavedPartReply part, CancellationToken cancellation)
    {
        if (part.Part == 0)
        {
            byte[] begin = [.. Pair(part.Last.Index.Value, part.Last.Term.Value), .. Encoding.UTF8.GetBytes(part.StateMachine)];
            await WriteAsync(ArchiveFrameKind.Begin, begin, cancellation).ConfigureAwait(false);
        }

        await WriteAsync(part.IsLast ? ArchiveFrameKind.End : ArchiveFrameKind.Part, part.Content, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>Writes the progress of a restore.</summary>
    public Task WriteProgressAsync(long sent, long total, CancellationToken cancellation) =>
        WriteAsync(ArchiveFrameKind.Progress, Pair((ulong)sent, (ulong)total), cancellation);

    /// <summary>
    /// Reads to the end. Returns the server's reason for a failure, or <see langword="null"/> for success. Throws
    /// <see cref="InvalidDataException"/> for corruption, and <see cref="EndOfStreamException"/> if the response is
    /// truncated.
    /// </summary>
    /// <param name="onPart">Receives the parts of a saved state; <see langword="null"/> for a restore.</param>
    /// <param name="onProgress">Receives the progress of a restore.</param>
    /// <param name="cancellation">Cancels the read.</param>
    public async Task<string?> ReadAsync(
        Func<SavedPartReply, Task>? onPart, Action<long, long>? onProgress, CancellationToken cancellation)
    {
        SavedPartReply? next = null;
        while (true)
        {
            (ArchiveFrameKind kind, byte[] content) = await ReadFrameAsync(cancellation).ConfigureAwait(false);
            switch (kind)
            {
                case ArchiveFrameKind.Failure:
                    return Encoding.UTF8.GetString(content);
                case ArchiveFrameKind.Begin when content.Length >= PairBytes:
                    LogPosition last = new(new(NumberIn(content, 0)), new(NumberIn(content, 1)));
                    next = new(0, 0, last, default, IsLast: false, Encoding.UTF8.GetString(content.AsSpan(PairBytes)));
                    break;
                case ArchiveFrameKind.Part or ArchiveFrameKind.End when onPart is not null && next is not null:
                    await onPart(next with { Content = content, IsLast = kind == ArchiveFrameKind.End }).ConfigureAwait(false);
                    next = next with { Part = next.Part + 1 };
                    break;
                case ArchiveFrameKind.Progress when content.Length == PairBytes:
                    onProgress?.Invoke((long)NumberIn(content, 0), (long)NumberIn(content, 1));
                    break;
                case ArchiveFrameKind.End when onPart is null:
                    RestoreReport = content;
                    break;
                default:
                    throw Corrupt();
            }

            if (kind == ArchiveFrameKind.End)
            {
                return null;
            }
        }
    }

    private static InvalidDataException Corrupt() => new("the response was corrupted in transit");

    private static ulong NumberIn(byte[] pair, int index) =>
        BinaryPrimitives.ReadUInt64LittleEndian(pair.AsSpan(index * sizeof(long)));

    private static byte[] Pair(ulong first, ulong second)
    {
        byte[] pair = new byte[PairBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(pair, first);
        BinaryPrimitives.WriteUInt64LittleEndian(pair.AsSpan(sizeof(long)), second);
        return pair;
    }

    private uint ChecksumOf(ReadOnlySpan<byte> content) =>
        Crc32C.Compute(content, Crc32C.Compute(_header.AsSpan(..ChecksumOffset)));

    private async Task<(ArchiveFrameKind Kind, byte[] Content)> ReadFrameAsync(CancellationToken cancellation)
    {
        await stream.ReadExactlyAsync(_header, cancellation).ConfigureAwait(false);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(_header.AsSpan(1));
        byte[] content = length <= Limits.MessageBytesMax ? GC.AllocateUninitializedArray<byte>((int)length) : throw Corrupt();
        await stream.ReadExactlyAsync(content, cancellation).ConfigureAwait(false);
        return ChecksumOf(content) == BinaryPrimitives.ReadUInt32LittleEndian(_header.AsSpan(ChecksumOffset))
            ? ((ArchiveFrameKind)_header[0], content)
            : throw Corrupt();
    }
}
