namespace RaftSim.Server;

/// <summary>
/// Coalesces concurrent identical reads into one request to the server, and shares its reply. A request is never shared with a
/// client that arrived after it was sent. So each reply was current at some moment between the client's own request and its
/// reply, as without coalescing. Source: dissertation §6.4.
/// </summary>
/// <typeparam name="TServer">The type of the servers.</typeparam>
/// <typeparam name="TRound">The type of the rounds.</typeparam>
/// <param name="create">Creates a round for a server.</param>
internal sealed class ReadRounds<TServer, TRound>(Func<TServer, TRound> create)
    where TServer : class
    where TRound : ReadRound<TServer>
{
    private TRound? _next;
    private bool _isInFlight;

    /// <summary>Returns the round that a new client joins. While a request is in flight, clients join the next one.</summary>
    /// <param name="server">The server to query.</param>
    /// <param name="isFirst">Whether the round must be sent now. <see cref="Next"/> must follow then.</param>
    public TRound Join(TServer server, out bool isFirst)
    {
        // A program's service provider may resolve several servers. Only clients of the same one share a request.
        isFirst = !_isInFlight || (_next is not null && _next.Server != server);
        TRound round;
        if (isFirst)
        {
            round = create(server);
        }
        else
        {
            _next ??= create(server);
            round = _next;
        }

        _isInFlight = true;
        round.Waiters++;
        return round;
    }

    /// <summary>
    /// Removes a client that has stopped waiting. Returns whether it was the last, so that the request can be cancelled.
    /// </summary>
    public bool Leave(TRound round)
    {
        round.Waiters--;
        if (round.Waiters > 0)
        {
            return false;
        }

        if (_next == round)
        {
            _next = null;
        }

        return true;
    }

    /// <summary>
    /// Returns the round to send after one that has completed or exceeded <see cref="ReadLimits.PreviousRoundTimeout"/>; null if
    /// no client is waiting. This call must follow every round that is sent.
    /// </summary>
    public TRound? Next()
    {
        TRound? round = _next;
        _next = null;
        _isInFlight = round is not null;
        return round;
    }
}
