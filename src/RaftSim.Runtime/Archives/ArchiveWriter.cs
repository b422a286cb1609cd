using System.Globalization;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Writes a <see cref="ArchiveFormat"/> in one pass. Each part of the state becomes a separate gzip member (RFC 1952
/// §2.2), so parts are compressed in parallel, and only if they are compressible. The state's size precedes the state, so
/// the first member is stored uncompressed and overwritten at the end.
/// </summary>
/// <param name="archive">Receives the archive, from its current position on. Must be seekable.</param>
/// <param name="now">The time that the archive records.</param>
internal sealed class ArchiveWriter(Stream archive, DateTimeOffset now) : IAsyncDisposable
{
    // A part is compressed if this many evenly spaced samples of it shrink by at least 20%.
    private const int Samples = 4;
    private const int SampleBytes = 4_096;

    private static readonly int _inFlightMax = Math.Clamp(Environment.ProcessorCount, 3, 6);

    private readonly long _start = archive.Position;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly Queue<(Task Written, MemoryStream Buffer)> _inFlight = new();
    private Task _lastWrite = Task.CompletedTask;
    private bool _isComplete;

    /// <summary>The bytes of <c>state.bin</c> so far.</summary>
    public long StateBytes { get; private set; }

    /// <summary>
    /// Adds a part, which must not be modified later. Part 0 restarts the archive, and the last part completes it. Throws
    /// <see cref="IOException"/> before the disk is full.
    /// </summary>
    public async Task AddAsync(SavedPartReply part, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> content = part.Content;
        if (part.Part == 0)
        {
            await _lastWrite.ConfigureAwait(false);
            archive.SetLength(_start);
            _hash.GetHashAndReset();
            content = (byte[])[.. ArchiveFormat.Header(), .. content.Span];
            StateBytes = 0;
        }

        StateBytes += content.Length;
        if (part is { Part: 0, IsLast: true })
        {
            _hash.AppendData(content.Span);
            content = (byte[])[.. Preamble(part), .. content.Span, .. Trailer(part)];
            await CompressAsync(content, CompressionLevel.Fastest, cancellation).ConfigureAwait(false);
            await _lastWrite.ConfigureAwait(false);
            _isComplete = true;
            return;
        }

        if (part.Part == 0)
        {
            await CompressAsync(Preamble(part), CompressionLevel.NoCompression, cancellation).ConfigureAwait(false);
        }

        await CompressAsync(content, level: null, cancellation).ConfigureAwait(false);
        _hash.AppendData(content.Span);
        if (part.IsLast)
        {
            await CompressAsync(Trailer(part), CompressionLevel.Fastest, cancellation).ConfigureAwait(false);
            await _lastWrite.ConfigureAwait(false);
            archive.Position = _start;
            await CompressAsync(Preamble(part), CompressionLevel.NoCompression, cancellation).ConfigureAwait(false);
            await _lastWrite.ConfigureAwait(false);
            archive.Position = archive.Length;
            _isComplete = true;
        }
    }

    /// <summary>Waits for pending writes, and truncates the archive if it is incomplete.</summary>
    public async ValueTask DisposeAsync()
    {
        await _lastWrite.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _hash.Dispose();
        if (!_isComplete)
        {
            archive.SetLength(_start);
        }
    }

    private static void Compress(ReadOnlySpan<byte> content, CompressionLevel level, MemoryStream buffer)
    {
        buffer.SetLength(0);
        using GZipStream gzip = new(buffer, level, leaveOpen: true);
        gzip.Write(content);
    }

    private static CompressionLevel LevelFor(ReadOnlySpan<byte> content, MemoryStream buffer)
    {
        Span<byte> sample = stackalloc byte[Samples * SampleBytes];
        if (content.Length < sample.Length)
        {
            return CompressionLevel.Fastest;
        }

        for (int i = 0; i < Samples; i++)
        {
            content.Slice(content.Length / Samples * i, SampleBytes).CopyTo(sample[(i * SampleBytes)..]);
        }

        Compress(sample, CompressionLevel.Fastest, buffer);
        return buffer.Length <= sample.Length * 4 / 5 ? CompressionLevel.Fastest : CompressionLevel.NoCompression;
    }

    // Compresses a gzip member in the background and writes it after all earlier ones. Waits only if too many are in flight.
    private async Task CompressAsync(ReadOnlyMemory<byte> content, CompressionLevel? level, CancellationToken cancellation)
    {
        (Task bufferFree, MemoryStream buffer) =
            _inFlight.Count < _inFlightMax ? (Task.CompletedTask, new()) : _inFlight.Dequeue();
        await bufferFree.ConfigureAwait(false);
        Task previous = _lastWrite;
        _lastWrite = Task.Run(WriteAsync, CancellationToken.None);
        _inFlight.Enqueue((_lastWrite, buffer));

        async Task WriteAsync()
        {
            buffer.Capacity = Math.Max(buffer.Capacity, content.Length + SampleBytes);
            Compress(content.Span, level ?? LevelFor(content.Span, buffer), buffer);
            await previous.ConfigureAwait(false);
            DiskSpace.RequireFreeSpace(archive, buffer.Length);
            await archive.WriteAsync(buffer.GetBuffer().AsMemory(0, (int)buffer.Length), cancellation).ConfigureAwait(false);
        }
    }

    // Padded with spaces, so that the length does not depend on the state's size.
    private byte[] MetaOf(SavedPartReply part)
    {
        const int DigitsMax = 19;
        string json = ArchiveFormat.JsonOf(ArchiveMeta.Of(part.Last, part.StateMachine, StateBytes, now));
        int digits = StateBytes.ToString(CultureInfo.InvariantCulture).Length;
        return Encoding.UTF8.GetBytes(json + new string(' ', DigitsMax - digits));
    }

    private byte[] Preamble(SavedPartReply part) =>
        [.. FileOf(ArchiveFormat.MetaName, MetaOf(part)), .. TarFiles.HeaderOf(ArchiveFormat.StateName, StateBytes, now)];

    private byte[] Trailer(SavedPartReply part)
    {
        string sums = ArchiveFormat.ChecksumLine(SHA256.HashData(MetaOf(part)), ArchiveFormat.MetaName)
            + ArchiveFormat.ChecksumLine(_hash.GetHashAndReset(), ArchiveFormat.StateName);
        byte[] file = FileOf(ArchiveFormat.SumsName, Encoding.ASCII.GetBytes(sums));
        return [.. new byte[TarFiles.PaddingOf(StateBytes)], .. file, .. new byte[2 * TarFiles.BlockBytes]];
    }

    private byte[] FileOf(string name, byte[] content) =>
        [.. TarFiles.HeaderOf(name, content.Length, now), .. content, .. new byte[TarFiles.PaddingOf(content.Length)]];
}
