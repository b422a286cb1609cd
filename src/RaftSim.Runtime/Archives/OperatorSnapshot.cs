using System.IO.Compression;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Saves and restores the replicated state of a cluster through any of its servers, a part at a time.</summary>
internal static class OperatorSnapshot
{
    // When a leader is replaced, its snapshot export is lost, and so is an unfinished restore.
    private const int AttemptsMax = 3;

    /// <summary>
    /// Writes an archive of the state to <paramref name="archive"/>. Returns the error, or <see langword="null"/> when
    /// the archive is complete.
    /// </summary>
    /// <param name="server">The server that receives the requests.</param>
    /// <param name="isStale">Whether to save the server's local state, even without a leader.</param>
    /// <param name="archive">Receives the archive. Must be seekable.</param>
    /// <param name="now">The time that the archive records.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <param name="willSync">
    /// Whether the archive will be synced, so that background syncing during the save is worthwhile.
    /// </param>
    public static async Task<ErrorReply?> SaveAsync(
        IOperator server, bool isStale, Stream archive, DateTimeOffset now, CancellationToken cancellation, bool willSync = false)
    {
        BackgroundFileSync? syncer = willSync && archive is FileStream file ? new(file) : null;
        ArchiveWriter writer = new(archive, now);
        await using (writer.ConfigureAwait(false))
        {
            try
            {
                return await ExportAsync(server, isStale, AddAsync, cancellation).ConfigureAwait(false);
            }
            finally
            {
                await (syncer?.LastSync ?? Task.CompletedTask).ConfigureAwait(false);
            }
        }

        async Task AddAsync(SavedPartReply part)
        {
            await writer.AddAsync(part, cancellation).ConfigureAwait(false);
            syncer?.RecordLength(writer.StateBytes);
        }
    }

    /// <summary>
    /// Passes the parts of the state to <paramref name="onPart"/>, while the next one is fetched. If the export is lost, the
    /// transfer restarts at part 0. Returns the error, or <see langword="null"/> after the last part.
    /// </summary>
    public static async Task<ErrorReply?> ExportAsync(
        IOperator server, bool isStale, Func<SavedPartReply, Task> onPart, CancellationToken cancellation)
    {
        SaveThrottle throttle = SaveThrottle.Of(server);
        for (int attempt = 1; ; attempt++)
        {
            ServerReply reply = await server.RequestAsync(new SaveSnapshotRequest(isStale), cancellation).ConfigureAwait(false);
            while (reply is SavedPartReply { IsLast: false } part)
            {
                Task<ServerReply> next =
                    server.RequestAsync(new SaveSnapshotRequest(isStale, part.Save, part.Part + 1), cancellation);
                await onPart(part).ConfigureAwait(false);
                reply = await next.ConfigureAwait(false);
                await throttle.AfterPartAsync(cancellation).ConfigureAwait(false);
            }

            if (reply is SavedPartReply last)
            {
                await onPart(last).ConfigureAwait(false);
                return null;
            }

            if (reply is not ErrorReply { Kind: ServerErrorKind.NotFound } || attempt == AttemptsMax)
            {
                return (ErrorReply)reply;
            }
        }
    }

    /// <summary>
    /// Replaces the state of the cluster with that of an archive that has already been validated. Returns an error when nothing
    /// has changed or the outcome is unknown, and <see langword="null"/> when every server will follow the restored state. If
    /// the leader is replaced meanwhile, the restore restarts.
    /// </summary>
    /// <param name="server">The server that receives the requests.</param>
    /// <param name="meta">The archive's metadata.</param>
    /// <param name="archive">The archive. It is read again from its beginning.</param>
    /// <param name="cancellation">
    /// Cancels the restore. The state is then unchanged, unless the final step was in progress.
    /// </param>
    /// <param name="onProgress">Progress callback: the number of bytes of <c>state.bin</c> sent so far.</param>
    public static async Task<ErrorReply?> RestoreAsync(
        IOperator server, ArchiveMeta meta, Stream archive, CancellationToken cancellation, Func<long, Task>? onProgress = null)
    {
        for (int attempt = 1; ; attempt++)
        {
            Term? term = await TermAsync().ConfigureAwait(false);
            ErrorReply? error = await RestoreOnceAsync(server, meta, archive, onProgress, cancellation).ConfigureAwait(false);
            bool mayRetry = error is { Kind: ServerErrorKind.Refused } && attempt < AttemptsMax;
            if (!mayRetry || term == await TermAsync().ConfigureAwait(false))
            {
                return error;
            }
        }

        async Task<Term?> TermAsync() =>
            (await server.RequestAsync(new GetAgentRequest(), cancellation).ConfigureAwait(false) as AgentReply)?.Status.Term;
    }

    private static async Task<ErrorReply?> RestoreOnceAsync(
        IOperator server, ArchiveMeta meta, Stream archive, Func<long, Task>? onProgress, CancellationToken cancellation)
    {
        RestoreSnapshotRequest begin =
            new(new(RestoreVerb.Begin) { Bytes = meta.Size }, Encoding.UTF8.GetBytes(meta.StateMachine));
        ServerReply begun = await server.RequestAsync(begin, cancellation).ConfigureAwait(false);
        if (begun is not CommandReply { Index: var restoreId })
        {
            return AsRejection(begun);
        }

        bool isComplete = false;
        try
        {
            RestoreWindow parts = new((number, part) => StepAsync(RestoreVerb.Write, number, part));
            ErrorReply? error = AsRejection(await WriteAsync(archive, parts, onProgress, cancellation).ConfigureAwait(false));
            error ??= AsRejection(await StepAsync(RestoreVerb.Verify, parts.Count, default).ConfigureAwait(false));
            error ??= await StepAsync(RestoreVerb.Commit, parts.Count, default).ConfigureAwait(false) as ErrorReply;
            isComplete = error is null;
            return error;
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
            new RestoreSnapshotRequest(new(verb, restoreId, number) { SavedIndex = new(meta.Index) }, payload), cancellation);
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
