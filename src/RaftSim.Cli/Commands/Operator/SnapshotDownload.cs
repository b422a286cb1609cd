using System.Security.Cryptography;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Runtime;

namespace RaftSim.Cli.Commands;

/// <summary>Streams the response to a snapshot save request into a file, and makes the file durable.</summary>
internal sealed class SnapshotDownload(FileStream file, string address, Terminal terminal, TransferProgress progress)
{
    private const string Stage = "Saving";

    private readonly BackgroundFileSync _backgroundSync = new(file);

    /// <summary>
    /// Returns the server's failure reason, or <see langword="null"/> on success. Throws <see cref="InvalidDataException"/> if
    /// the response is corrupt.
    /// </summary>
    public async Task<string?> ReceiveAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        Stream body = await response.Content.ReadAsStreamAsync(cancellation);
        string? failure = null;
        try
        {
            if (OperatorClient.HasFrames(response))
            {
                await using ArchiveWriter writer = new(file, terminal.Time.GetUtcNow());
                failure = await new ArchiveFrames(body).ReadAsync(
                    async part =>
                    {
                        await writer.AddAsync(part, cancellation);
                        ReportProgress(writer.StateBytes, null);
                    },
                    onProgress: null,
                    cancellation);
            }
            else
            {
                await CopyAsync(response, body, cancellation);
            }
        }
        finally
        {
            await _backgroundSync.LastSync;
        }

        await file.FlushAsync(cancellation);
        FileSync.Sync(file.SafeFileHandle, file.Name);
        return failure;
    }

    // Nomad sends a complete archive.
    private async Task CopyAsync(HttpResponseMessage response, Stream body, CancellationToken cancellation)
    {
        long? length = response.Content.Headers.ContentLength;
        DiskSpace.RequireFreeSpace(file, length ?? 0);
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[1 << 20];
        int read;
        while ((read = await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation)) > 0)
        {
            hash.AppendData(buffer, 0, read);
            await file.WriteAsync(buffer.AsMemory(0, read), cancellation);
            ReportProgress(file.Position, length);
        }

        string digest = string.Join(',', response.Headers.GetValues("Digest"));
        string actual = "sha-256=" + Convert.ToBase64String(hash.GetHashAndReset());
        if (!string.Equals(digest, actual, StringComparison.Ordinal))
        {
            throw new InvalidDataException($"its digest is {actual}, but {address} sent \"{digest}\"");
        }
    }

    private void ReportProgress(long done, long? total)
    {
        progress.Report(Stage, done, total);
        _backgroundSync.RecordLength(done);
    }
}
