using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Provides a session for the application's lifetime: opens one on the first command, and a new one after it has expired.
/// </summary>
internal sealed class SessionProvider(IOperator server, ClientSessionOptions options)
{
    private readonly Lock _gate = new();
    private Task<(ClientSession? Session, ErrorReply? Error)>? _opening;

    /// <summary>The latest session, if one was opened.</summary>
    public ClientSession? Current => _opening is { IsCompletedSuccessfully: true } opened ? opened.Result.Session : null;

    /// <summary>Waits for an attempt to open a session that is in progress, and then returns <see cref="Current"/>.</summary>
    public async Task<ClientSession?> LastOpenedAsync()
    {
        await (_opening ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Current;
    }

    /// <summary>
    /// Applies a command exactly once. If its session expires, the command is not retried, because it may have been applied.
    /// </summary>
    public async Task<ServerReply> ProposeAsync(
        ReadOnlyMemory<byte> command, CancellationToken closing, CancellationToken cancellation)
    {
        Task<(ClientSession? Session, ErrorReply? Error)> opening;
        lock (_gate)
        {
            // All callers share the attempt, so none of them may cancel it.
            if (_opening is null || (_opening.IsCompleted && Current is not { IsOpen: true }))
            {
                _opening = ClientSession.TryOpenAsync([server], options, closing);
            }

            opening = _opening;
        }

        (ClientSession? session, ErrorReply? error) = await opening.WaitAsync(cancellation).ConfigureAwait(false);
        if (session is null)
        {
            // Whether or not the session was opened, the command was not sent, so its outcome is not unknown.
            return error!.Kind is ServerErrorKind.OutcomeUnknown ? error with { Kind = ServerErrorKind.NoLeader } : error;
        }

        ServerReply reply = await session.ProposeAsync(command, cancellation).ConfigureAwait(false);
        if (reply is ErrorReply { Kind: ServerErrorKind.SessionGone })
        {
            await session.AbandonAsync().ConfigureAwait(false);
        }

        return reply;
    }
}
