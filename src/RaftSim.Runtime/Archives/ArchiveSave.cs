using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Saves the replicated state of a cluster to an archive through any of its servers, a part at a time.</summary>
internal static class ArchiveSave
{
    // When a leader is replaced, its snapshot export is lost.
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
}
