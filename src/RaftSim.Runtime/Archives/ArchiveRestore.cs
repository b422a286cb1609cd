using System.IO.Compression;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The client's side of a restore: sends the state of an archive through any server, a part at a time. RestoreStep.cs tells
/// what the servers do with it.
/// </summary>
internal static class ArchiveRestore
{
    // When a leader is replaced, an unfinished restore is lost.
    private const int AttemptsMax = 3;

    /// <summary>
    /// Replaces the state of the cluster with that of an archive that has already been validated. Returns an error when nothing
    /// has changed or the outcome is unknown, and the commit's reply when every server will follow the restored state. If
    /// the leader is replaced meanwhile, the restore restarts.
    /// </summary>
    /// <param name="server">The server that receives the requests.</param>
    /// <param name="meta">The archive's metadata.</param>
    /// <param name="archive">The archive. It is read again from its beginning.</param>
    /// <param name="cancellation">
    /// Cancels the restore. The state is then unchanged, unless the final step was in progress.
    /// </param>
    /// <param name="onProgress">Progress callback: the number of bytes of <c>state.bin</c> sent so far.</param>
    /// <param name="caller">The accessor of the token with which the restore was requested. That token survives.</param>
    public static async Task<ServerReply> RestoreAsync(
        IOperator server, ArchiveMeta meta, Stream archive, CancellationToken cancellation, Func<long, Task>? onProgress = null,
        string caller = "")
    {
        for (int attempt = 1; ; attempt++)
        {
            Term? term = await TermAsync().ConfigureAwait(false);
            ServerReply reply =
                await RestoreOnceAsync(server, meta, archive, caller, onProgress, cancellation).ConfigureAwait(false);
            bool mayRetry = reply is ErrorReply { Kind: ServerErrorKind.Refused } && attempt < AttemptsMax;
            if (!mayRetry || term == await TermAsync().ConfigureAwait(false))
            {
                return reply;
            }
        }

        async Task<Term?> TermAsync() =>
            (await server.RequestAsync(new GetAgentRequest(), cancellation).ConfigureAwait(false) as AgentReply)?.Status.Term;
    }

    private static async Task<ServerReply> RestoreOnceAsync(
        IOperator server, ArchiveMeta meta, Stream archive, string caller, Func<long, Task>? onProgress,
        CancellationToken cancellation)
    {
        RestoreSnapshotRequest begin =
            new(new(RestoreVerb.Begin) { Bytes = meta.Size }, Encoding.UTF8.GetBytes(meta.StateMachine));
        ServerReply begun = await server.RequestAsync(begin, cancellation).ConfigureAwait(false);
        if (begun is not CommandReply { Index: var restoreId })
        {
            return AsRejection(begun) ?? begun;
        }

        bool isComplete = false;
        try
        {
            RestoreWindow parts = new((number, part) => StepAsync(RestoreVerb.Write, number, part));
            ErrorReply? error = AsRejection(await WriteAsync(archive, parts, onProgress, cancellation).ConfigureAwait(false));
            error ??= AsRejection(await StepAsync(RestoreVerb.Verify, parts.Count, default).ConfigureAwait(false));
            ServerReply reply = error ?? await StepAsync(RestoreVerb.Commit, parts.Count, default).ConfigureAwait(false);
            isComplete = reply is not ErrorReply;
            return reply;
        }
        finally
        {
            // This has no effect if the last step has succeeded after all.
            if (!isComplete)
            {
                await server.RequestAsync(
                    new RestoreSnapshotRequest(new(RestoreVerb.Abandon, restoreId)), CancellationToken.None)
                        .ConfigureAwait(false);
            }
        }

        Task<ServerReply> StepAsync(RestoreVerb verb, ulong number, ReadOnlyMemory<byte> payload) => server.RequestAsync(
            new RestoreSnapshotRequest(new(verb, restoreId, number) { SavedIndex = new(meta.Index), Caller = caller }, payload),
            cancellation);
    }

    // The state cannot change before the final step, so an unknown outcome of an earlier step is reported as a rejection.
    private static ErrorReply? AsRejection(ServerReply? reply) =>
        reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown } error
        ? error with { Kind = ServerErrorKind.Refused, Text = "the leader was lost; nothing was changed" }
        : reply as ErrorReply;

    private static async Task<ErrorReply?> WriteAsync(
        Stream archive, RestoreWindow parts, Func<long, Task>? onProgress, CancellationToken cancellation)
    {
        archive.Position = 0;
        GZipStream gzip = ArchiveFormat.Decompress(archive);
        await using (gzip.ConfigureAwait(false))
        {
            TarFiles tar = new(gzip);
            while (await tar.NextAsync(cancellation).ConfigureAwait(false) is { Name: not ArchiveFormat.StateName })
            {
                // The other files may come first.
            }

            long sent = (await tar.ReadAsync(new byte[ArchiveFormat.HeaderBytes], cancellation).ConfigureAwait(false)).Length;
            while (await tar.ReadAsync(parts.Buffer, cancellation).ConfigureAwait(false) is { IsEmpty: false } part)
            {
                if (await parts.SendAsync(part.Length).ConfigureAwait(false) is { } error)
                {
                    return error;
                }

                sent += part.Length;
                await (onProgress?.Invoke(sent) ?? Task.CompletedTask).ConfigureAwait(false);
            }

            // The gzip trailer's checksum detects corruption since the archive was validated.
            await gzip.CopyToAsync(Stream.Null, cancellation).ConfigureAwait(false);
            return await parts.EndAsync().ConfigureAwait(false);
        }
    }
}
