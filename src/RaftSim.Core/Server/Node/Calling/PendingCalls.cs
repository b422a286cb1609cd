namespace RaftSim.Server;

// Commands are batched while earlier ones from this server's clients are pending, or the thread pool has queued work. The batch
// is flushed when those complete, at 64 commands, with any other request, or after about 2 ms. Requests keep their order. A lone
// command in an idle program does not wait, nor does any command with a custom TimeProvider.
//
// Concurrent queries join the next iteration, which starts when the thread pool has run the work queued before it. The results of
// consecutive queries share an iteration, too. Neither waits for more than about 2 ms, or at all with a custom TimeProvider.

/// <summary>
/// Tracks the pending calls of in-process clients, and decides when their requests are passed to the server. Each batch of
/// commands costs a message and an fsync on every server, whatever its size. So commands are batched while earlier ones are in
/// flight, as in Nagle's algorithm (RFC 896). Queries cost no fsync, so they are deferred only while earlier clients are running.
/// </summary>
/// <typeparam name="TCaller">The receiver of a reply.</typeparam>
/// <param name="fullBatchSize">A batch of this size amortizes its fsyncs, so it does not wait for the previous batch.</param>
/// <param name="hasOtherWork">Returns whether the process has other work to do, which may produce further calls.</param>
/// <param name="bytesMax">The <see cref="RequestBudget"/> of the calls.</param>
internal sealed class PendingCalls<TCaller>(int fullBatchSize, Func<bool> hasOtherWork, long bytesMax)
    where TCaller : class
{
    private readonly Lookup<ulong, (ServerRequest Request, TCaller Caller)> _calls = new();
    private readonly RequestBudget _budget = new(bytesMax);

    // The pending commands, batched or in flight.
    private int _commands;

    // The blocking queries, which only wait for an index or for events. They do not indicate load, and have a separate limit.
    private int _blockingQueries;

    /// <summary>The number of pending calls.</summary>
    public int Count => _calls.Count;

    /// <summary>Returns whether a request is still pending.</summary>
    public bool Contains(ulong id) => _calls.Contains(id);

    /// <summary>Returns the rejection of a request if too many are already pending.</summary>
    public ErrorReply? RejectionReason(ServerRequest request)
    {
        int count = request is WaitRequest ? _blockingQueries : _calls.Count - _blockingQueries;
        if (count >= Limits.PendingRequestsMax)
        {
            return new(ServerErrorKind.Busy, $"{count} requests are already waiting");
        }

        return request is WaitRequest ? null : _budget.RejectionReason(request);
    }

    /// <summary>Chooses the route for a request. Call it before the request is added.</summary>
    public CallRoute RouteOf(ServerRequest request, bool mayBatch) => request switch
    {
        ProposeRequest when mayBatch && (_commands > 0 || hasOtherWork()) => CallRoute.Batched,
        QueryRequest when mayBatch && (_calls.Count > _blockingQueries || hasOtherWork()) => CallRoute.Deferred,
        _ => _calls.Count > _blockingQueries ? CallRoute.Posted : CallRoute.Inline,
    };

    /// <summary>Returns whether this many batched commands should be released now.</summary>
    public bool IsBatchDue(int batched) => batched > 0 && batched >= Math.Min(_commands, fullBatchSize);

    /// <summary>Adds a call. Its ID must be unique among the requests to this server.</summary>
    public void Add(ulong id, ServerRequest request, TCaller caller)
    {
        Invariant.Require(_calls.Add(id, (request, caller)));
        UpdateCounts(request, 1);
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

        UpdateCounts(call.Request, -1);
        return call.Caller;
    }

    /// <summary>Removes all calls, because the server has stopped, and returns the reply for each.</summary>
    public (TCaller Caller, ErrorReply Reply)[] RemoveAll(string reason)
    {
        _blockingQueries = 0;
        _commands = 0;
        _budget.Clear();
        return [.. _calls.TakeAll().Select(call => (call.Caller, HostReplies.Stopped(call.Request, reason)))];
    }

    private void UpdateCounts(ServerRequest request, int delta)
    {
        if (request is ProposeRequest)
        {
            _commands += delta;
        }

        if (request is WaitRequest)
        {
            _blockingQueries += delta;
        }
        else if (delta > 0)
        {
            _budget.Add(request);
        }
        else
        {
            _budget.Remove(request);
        }
    }
}
