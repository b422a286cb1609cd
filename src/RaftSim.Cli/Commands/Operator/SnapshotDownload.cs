using System.Security.Cryptography;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Runtime;

namespace RaftSim.Cli.Commands;

/// <summary>Streams the response to a snapshot save request into a file, and makes the file durable.</summary>
internal sealed class SnapshotDownload(FileStream file, string address, Terminal terminal, TransferProgress progress)
{
    private const string Stage = "Saving";

    private readonly GrowingFile _growing = new(file);

    /// <summary>
    /// Returns the server's failure reason, or <see langword="null"/> on success. Throws <see cref="InvalidDataException"/> if
    /// the response is corrupt.
    /// </summary>
    public async Task<string?> ReceiveAsync(HttpResponseMessage reply, CancellationToken cancellation)
    {
        Stream body = await reply.Content.ReadAsStreamAsync(cancellation);
        string? failure = null;
        try
        {
            if (OperatorClient.HasFrames(reply))
            {
                await using ArchiveWriter writer = new(file, terminal.Time.GetUtcNow());
                failure = await new SnapshotFrames(body).ReadAsync(
                    async part =>
                    {
                        await writer.AddAsync(part, cancellation);
                        Advance(writer.StateBytes, null);
                    },
                    report: null,
                    cancellation);
            }
            else
            {
                await CopyAsync(reply, body, cancellation);
            }
        }
        finally
        {
            await _growing.Syncing;
        }

        await file.FlushAsync(cancellation);
        FileSync.Sync(file.SafeFileHandle, file.Name);
        return failure;
    }

    // Nomad and earlier releases send a complete archive.
    private async Task CopyAsync(HttpResponseMessage reply, Stream body, CancellationToken cancellation)
    {
        long? length = reply.Content.Headers.ContentLength;
        DiskSpace.RequireRoom(file, length ?? 0);
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[1 << 20];
        while (await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation) is > 0 and int read)
        {
            hash.AppendData(buffer, 0, read);
            await file.WriteAsync(buffer.AsMemory(0, read), cancellation);
            Advance(file.Position, length);
        }

        string digest = reply.Headers.TryGetValues("Digest", out IEnumerable<string>? digests) ? string.Join(',', digests) : "";
        string actual = "sha-256=" + Convert.ToBase64String(hash.GetHashAndReset());
        if (!string.Equals(digest, actual, StringComparison.Ordinal))
        {
            throw new InvalidDataException($"its digest is {actual}, but {address} sent \"{digest}\"");
        }
    }

    private void Advance(long done, long? all)
    {
        progress.Report(Stage, done, all);
        _growing.NoteLength(done);
    }
}
