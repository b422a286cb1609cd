namespace RaftSim.Server;

/// <summary>
/// Tracks the pending calls of in-process clients, and decides when their requests are passed to the server. Each batch of
/// commands costs a message and an fsync on every server, whatever its size. So commands are batched while earlier ones are in
/// flight, as in Nagle's algorithm (RFC 896). Queries cost no fsync, so they are deferred only while earlier clients are running.
/// </summary>
/// <typeparam name="TCaller">The receiver of a reply.</typeparam>
/// <param name="fullBatch">A batch of this size amortizes its fsyncs, so it does not wait for the previous batch.</param>
/// <param name="mayMoreCome">Returns whether the process has other work to do, which may produce further calls.</param>
internal sealed class OpenCalls<TCaller>(int fullBatch, Func<bool> mayMoreCome)
    where TCaller : class
{
    private readonly Lookup<ulong, (ServerRequest Request, TCaller Caller)> _calls = new();

    // The pending commands, batched or in flight.
    private int _commands;

    // The blocking queries, which only wait for an index or for events. They do not indicate load, and have a separate limit.
    private int _waits;

    /// <summary>The number of pending calls.</summary>
    public int Count => _calls.Count;

    /// <summary>Returns whether a request is still pending.</summary>
    public bool Contains(ulong id) => _calls.Contains(id);

    /// <summary>Returns the rejection of a request if too many are already pending.</summary>
    public ErrorReply? Objection(ServerRequest request)
    {
        int alike = request is WaitRequest ? _waits : _calls.Count - _waits;
        return alike < Limits.PendingRequestsMax ? null : new(ServerErrorKind.Busy, $"{alike} requests are already waiting");
    }

    /// <summary>Chooses the route for a request. Call it before the request is added.</summary>
    public CallRoute RouteOf(ServerRequest request, bool mayGather) => request switch
    {
        ProposeRequest when mayGather && (_commands > 0 || mayMoreCome()) => CallRoute.Held,
        QueryRequest when mayGather && (_calls.Count > _waits || mayMoreCome()) => CallRoute.Deferred,
        _ => _calls.Count > _waits ? CallRoute.Posted : CallRoute.Alone,
    };

    /// <summary>Returns whether this many batched commands should be released now.</summary>
    public bool IsBatchDue(int held) => held > 0 && held >= Math.Min(_commands, fullBatch);

    /// <summary>Adds a call. Its ID must be unique among the requests to this server.</summary>
    public void Add(ulong id, ServerRequest request, TCaller caller)
    {
        Invariant.Require(_calls.Add(id, (request, caller)));
        Tally(request, 1);
    }

    /// <summary>
    /// Removes a call that has completed or was abandoned, and returns its receiver; null if it is no longer pending.
    /// </summary>
    public TCaller? Remove(ulong id)
    {
        if (!_calls.TryTake(id, out (ServerRequest Request, TCaller Caller) call))
        {
            return null;
        }

        Tally(call.Request, -1);
        return call.Caller;
    }

    /// <summary>Removes all calls, because the server has stopped, and returns the reply for each.</summary>
    public (TCaller Caller, ErrorReply Reply)[] RemoveAll(string reason)
    {
        _commands = _waits = 0;
        return [.. _calls.TakeAll().Select(call => (call.Caller, HostReplies.Stopped(call.Request, reason)))];
    }

    private void Tally(ServerRequest request, int change)
    {
        _commands += request is ProposeRequest ? change : 0;
        _waits += request is WaitRequest ? change : 0;
    }
}
