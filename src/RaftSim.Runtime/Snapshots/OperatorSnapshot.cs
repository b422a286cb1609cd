using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Saves and restores the replicated state of a cluster through any of its servers, a part at a time.</summary>
internal static class OperatorSnapshot
{
    // When a leader is replaced, its copy of the state is lost.
    private const int SaveAttempts = 3;

    /// <summary>
    /// Writes an archive of the state to <paramref name="archive"/>. Returns the error, or <see langword="null"/> when
    /// the archive is complete.
    /// </summary>
    /// <param name="server">The server to ask.</param>
    /// <param name="isStale">Whether to save the server's own state, even without a leader.</param>
    /// <param name="archive">Receives the archive.</param>
    /// <param name="now">The time that the archive records.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    /// <param name="bytesMax">The size of the largest state that can be restored.</param>
    public static async Task<ErrorReply?> SaveAsync(
        IOperator server,
        bool isStale,
        Stream archive,
        DateTimeOffset now,
        CancellationToken cancellation,
        long bytesMax = Limits.RestoreBytesMax)
    {
        Stream state = TemporaryFile.Open(server);
        await using (state.ConfigureAwait(false))
        {
            ServerReply end;
            int attempt = 0;
            do
            {
                end = await CopyAsync(server, isStale, state, bytesMax, cancellation).ConfigureAwait(false);
            }
            while (end is ErrorReply { Kind: ServerErrorKind.NotFound } && ++attempt < SaveAttempts);

            if (end is not SavedPartReply last)
            {
                return (ErrorReply)end;
            }

            ArchiveMeta meta = ArchiveMeta.Of(last.Last, last.StateMachine, state.Length, now);
            await SnapshotArchive.WriteAsync(meta, state, archive, cancellation).ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>
    /// Replaces the state of the cluster with that of an archive that has already been read. Returns an error when
    /// nothing has changed or the outcome is unknown, and <see langword="null"/> when every server will follow the
    /// restored state.
    /// </summary>
    /// <param name="server">The server to ask.</param>
    /// <param name="meta">The description in the archive.</param>
    /// <param name="state">Its <c>state.bin</c>.</param>
    /// <param name="cancellation">Ends the attempt. Nothing has changed then, unless the last step was in
    /// progress.</param>
    public static async Task<ErrorReply?> RestoreAsync(
        IOperator server, ArchiveMeta meta, Stream state, CancellationToken cancellation)
    {
        ServerReply begun = await server.RequestAsync(
            new RestoreSnapshotRequest(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(meta.StateMachine)), cancellation)
            .ConfigureAwait(false);
        if (begun is not CommandReply { Index: var restore })
        {
            return NothingDone(begun);
        }

        ErrorReply? problem = new(ServerErrorKind.Refused, "the restore was cancelled");
        try
        {
            ulong parts = 0;
            state.Position = SnapshotArchive.HeadBytes;
            byte[] part = new byte[Limits.CommandBytesMax];
            int length = part.Length;
            problem = null;
            while (length == part.Length && problem is null)
            {
                length = await state.ReadAtLeastAsync(part, part.Length, throwOnEndOfStream: false, cancellation)
                    .ConfigureAwait(false);

                // The payload is a copy, because the log keeps it.
                problem = NothingDone(await StepAsync(RestoreVerb.Write, parts++, part.AsSpan(0, length).ToArray())
                    .ConfigureAwait(false));
            }

            problem ??= NothingDone(await StepAsync(RestoreVerb.Verify, parts, default).ConfigureAwait(false));
            problem ??= await StepAsync(RestoreVerb.Commit, parts, default).ConfigureAwait(false) as ErrorReply;
            return problem;
        }
        finally
        {
            // This has no effect on a complete restore.
            if (problem is not null || cancellation.IsCancellationRequested)
            {
                await server.RequestAsync(
                    new RestoreSnapshotRequest(new(RestoreVerb.Abandon, restore)), CancellationToken.None).ConfigureAwait(false);
            }
        }

        Task<ServerReply> StepAsync(RestoreVerb verb, ulong number, ReadOnlyMemory<byte> payload) => server.RequestAsync(
            new RestoreSnapshotRequest(new(verb, restore, number) { SavedIndex = new(meta.Index) }, payload), cancellation);
    }

    // Before the last step the state has certainly not changed, whatever the outcome of the step.
    private static ErrorReply? NothingDone(ServerReply reply) =>
        reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown } error
        ? error with { Kind = ServerErrorKind.Refused, Text = "the leader was lost; nothing was changed" }
        : reply as ErrorReply;

    // Returns the last part, or the error that ended the copy.
    private static async Task<ServerReply> CopyAsync(
        IOperator server, bool isStale, Stream state, long bytesMax, CancellationToken cancellation)
    {
        state.SetLength(0);
        await state.WriteAsync(SnapshotArchive.Head(), cancellation).ConfigureAwait(false);
        SaveSnapshotRequest next = new(isStale);
        while (true)
        {
            ServerReply reply = await server.RequestAsync(next, cancellation).ConfigureAwait(false);
            if (reply is not SavedPartReply part)
            {
                return reply;
            }

            if (state.Length + part.Content.Length > bytesMax)
            {
                return new ErrorReply(ServerErrorKind.Refused,
                    $"the state is larger than {bytesMax} bytes: an archive of it could not be restored");
            }

            await state.WriteAsync(part.Content, cancellation).ConfigureAwait(false);
            if (part.IsLast)
            {
                return part;
            }

            next = new SaveSnapshotRequest(isStale, part.Save, part.Part + 1);
        }
    }
}
