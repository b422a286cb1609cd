using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the attempts of one call in a client session. They go on exactly until a reply is conclusive or the time is up. The
/// caller learns that nothing was done only if every attempt said so. Source: docs/LIBRARY.md, Client sessions.
/// </summary>
/// <param name="servers">The number of servers that the session asks.</param>
/// <param name="repeatFor">How long a request without a result is repeated.</param>
/// <param name="calledAt">When the caller came.</param>
internal sealed class SessionAttempts(int servers, Duration repeatFor, MonoTime calledAt)
{
    public const string Name = "session-calls";

    private int _failures;
    private int _denials;
    private bool _mayBeDone;
    private int _server;
    private bool _isClosing;
    private MonoTime _failedAt;

    /// <summary>Returns a violation of the rules for sessions.</summary>
    public static ViolationException Violation(string what) => new(Name, $"a client session {what}");

    /// <summary>Checks an attempt.</summary>
    /// <param name="request">The request.</param>
    /// <param name="server">The position of its server among those of the session.</param>
    /// <param name="isAlone">Whether no attempt of another call has failed since the last one of this call began.</param>
    /// <param name="now">The time.</param>
    public void Sent(ServerRequest request, int server, bool isAlone, MonoTime now)
    {
        _isClosing = request is CloseSessionRequest;
        if (_failures > 0 && isAlone && server != (_server + 1) % servers)
        {
            throw Violation($"with {servers} servers asks number {server} after a failure at number {_server}");
        }

        // The pause doubles from 20 ms up to a second.
        Duration pause = Duration.Milliseconds(Math.Min(10 << Math.Min(_failures, 7), 1_000));
        if (_failures > 0 && !_isClosing && now - _failedAt != pause)
        {
            throw Violation($"pauses for {now - _failedAt} after {_failures} attempts, not for {pause}");
        }

        _server = server;
    }

    /// <summary>Checks what the caller gets after the reply to an attempt: <paramref name="final"/>, or nothing yet.</summary>
    public void Answered(ServerReply reply, ServerReply? final, MonoTime now)
    {
        ErrorReply? error = reply as ErrorReply;
        _failures++;
        _failedAt = now;
        _denials += error?.Reason == ReasonCode.NotPermitted ? 1 : 0;
        _mayBeDone |= error?.Kind == ServerErrorKind.OutcomeUnknown;

        // These replies are true of all attempts.
        bool isWhole = error is null or { Kind: ServerErrorKind.SessionGone } or { Reason: ReasonCode.CommandSkipped };
        bool isOver = isWhole || (_isClosing
            ? _failures == servers
            : error!.Reason == ReasonCode.CommandRefused || _denials == servers || now - calledAt >= repeatFor);
        if (isOver != (final is not null))
        {
            string act = isOver ? "goes on" : "gives up";
            throw Violation($"that repeats for {repeatFor} {act} after {now - calledAt}, at {reply}");
        }

        bool isUnknown = _mayBeDone && !isWhole && !_isClosing;
        if (isOver && (isUnknown ? final is not ErrorReply { Kind: ServerErrorKind.OutcomeUnknown } : final != reply))
        {
            throw Violation($"reports {final} after {(isUnknown ? "an attempt with an unknown outcome" : reply)}");
        }
    }

    /// <summary>Checks the reply to a command that gives up before it had its turn.</summary>
    public void Refused(ErrorReply reply, MonoTime now)
    {
        if (reply.Kind != ServerErrorKind.Busy || repeatFor == Duration.Zero || now - calledAt != repeatFor)
        {
            throw Violation($"that repeats for {repeatFor} ends the wait for a turn after {now - calledAt}, with {reply}");
        }
    }
}
