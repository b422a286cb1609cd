using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Keeps a session for as long as a program runs: it opens one at the first command, and again when that has expired.
/// </summary>
internal sealed class SessionKeeper(IOperator server, ClientSessionOptions options)
{
    private readonly Lock _gate = new();
    private Task<(ClientSession? Session, ErrorReply? Error)>? _opening;

    /// <summary>The latest session, if one was opened.</summary>
    public ClientSession? Current => _opening is { IsCompletedSuccessfully: true } opened ? opened.Result.Session : null;

    /// <summary>
    /// Has a command applied once. One that meets the end of its session is not repeated: it may have been applied.
    /// </summary>
    public async Task<ServerReply> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ending, CancellationToken caller)
    {
        Task<(ClientSession? Session, ErrorReply? Error)> opening;
        lock (_gate)
        {
            // All callers share the attempt, so none of them may cancel it.
            opening = _opening = _opening is { IsCompleted: false } || Current is { IsKept: true }
                ? _opening!
                : Task.Run(() => ClientSession.TryOpenAsync([server], options, ending), ending);
        }

        (ClientSession? session, ErrorReply? error) = await opening.WaitAsync(caller).ConfigureAwait(false);
        if (session is null)
        {
            // Whatever has become of the session, the command was not sent.
            return error!.Kind is ServerErrorKind.OutcomeUnknown ? error with { Kind = ServerErrorKind.NoLeader } : error;
        }

        ServerReply reply = await session.ProposeAsync(command, caller).ConfigureAwait(false);
        if (reply is ErrorReply { Kind: ServerErrorKind.SessionGone })
        {
            await session.AbandonAsync().ConfigureAwait(false);
        }

        return reply;
    }
}
