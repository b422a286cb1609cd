namespace RaftSim.Server;

// Each attempt is an ordinary write, so the reply of its server is true of that attempt. Once an attempt has no known outcome, an
// error of a later one says nothing about it. The call then ends only in what the table of keys has recorded, or in "outcome
// unknown". A key is kept for a margin beyond its lifetime (KeyUse), so a call that begins within the lifetime gives up before
// its own retry could find the key gone.

/// <summary>The client side of one command with an idempotency key: decides on retries and on the final reply.</summary>
/// <param name="startedAt">When the first attempt began.</param>
/// <param name="retryFor">How long further attempts may begin.</param>
internal sealed class KeyedCall(MonoTime startedAt, Duration retryFor)
{
    private static readonly Duration _initialBackoff = Duration.Milliseconds(20);
    private static readonly Duration _maxBackoff = Duration.Seconds(1);

    private ErrorReply? _unknown;

    /// <summary>How long a client retries.</summary>
    public static Duration RetryTimeout => Duration.Seconds(60);

    /// <summary>The delay before the next attempt.</summary>
    public Duration Backoff { get; private set; }

    /// <summary>The reply to a call that needs another attempt, but ends without it.</summary>
    public ErrorReply OutcomeUnknown => _unknown ?? throw new InvariantException("only an unknown outcome is retried");

    /// <summary>Handles the reply to an attempt. Returns the reply for the client, or null if another one is needed.</summary>
    public ServerReply? HandleReply(ServerReply reply)
    {
        if (reply is not ErrorReply error || IsRecorded(error))
        {
            return reply;
        }

        if (error.Kind == ServerErrorKind.OutcomeUnknown)
        {
            _unknown = error;
        }
        else if (_unknown is null)
        {
            return error;
        }
        else
        {
            _unknown = new(ServerErrorKind.OutcomeUnknown,
                $"{ErrorPrefix.OutcomeUnknown}: an attempt may have been applied, and the last retry has failed: {error.Text}");
        }

        Duration doubled = Backoff == Duration.Zero ? _initialBackoff : Backoff * 2;
        Backoff = doubled < _maxBackoff ? doubled : _maxBackoff;
        return null;
    }

    /// <summary>Returns whether another attempt may begin. It must be asked after the backoff.</summary>
    public bool MayRetry(MonoTime now) => now - startedAt < retryFor;

    private static bool IsRecorded(ErrorReply error) =>
        error is { Kind: ServerErrorKind.KeyReused or ServerErrorKind.AlreadyApplied } or { Reason: ReasonCode.CommandSkipped };
}
