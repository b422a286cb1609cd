namespace RaftSim.Server;

/// <summary>
/// Lets callers that ask the same question at the same time share one request to the server, and the reply to it. A request is
/// never shared with a caller that came after it was sent. So each reply was current at some moment between the caller's own
/// request and its reply, as without sharing. Source: dissertation §6.4.
/// </summary>
/// <typeparam name="TServer">The type of the servers.</typeparam>
/// <typeparam name="TRound">The type of the rounds.</typeparam>
/// <param name="create">Creates a round for a server.</param>
internal sealed class ReadRounds<TServer, TRound>(Func<TServer, TRound> create)
    where TServer : class
    where TRound : ReadRound<TServer>
{
    private TRound? _next;
    private bool _isAsking;

    /// <summary>Whether callers wait for a round that was not sent yet.</summary>
    public bool HasNext => _next is not null;

    /// <summary>Returns the round of a new caller. While a request is in progress, callers gather for the next one.</summary>
    /// <param name="server">The server to ask.</param>
    /// <param name="isFirst">Whether the round must be sent now. <see cref="Next"/> must follow then.</param>
    public TRound Join(TServer server, out bool isFirst)
    {
        // The services of a program may return several servers. Only callers of the same one share a request.
        isFirst = !_isAsking || (_next is not null && _next.Server != server);
        TRound round = isFirst ? create(server) : _next ??= create(server);
        _isAsking = true;
        round.Callers++;
        return round;
    }

    /// <summary>Removes a caller that gives up. Returns whether it was the last, so that the request can be cancelled.</summary>
    public bool Leave(TRound round)
    {
        if (--round.Callers > 0)
        {
            return false;
        }

        _next = _next == round ? null : _next;
        return true;
    }

    /// <summary>
    /// Returns the round to send after one that was answered or has used up its <see cref="ReadLimits.Patience"/>; null if no
    /// caller waits. This call must follow every round that is sent.
    /// </summary>
    public TRound? Next()
    {
        TRound? round = _next;
        _next = null;
        _isAsking = round is not null;
        return round;
    }
}
