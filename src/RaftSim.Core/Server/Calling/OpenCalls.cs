namespace RaftSim.Server;

/// <summary>
/// The callers that wait for a server in their own process, and the decision when their requests go to it. Each batch of commands
/// costs a message and a sync on every server, whatever its size. So commands gather while earlier ones are under way, as bytes
/// do in Nagle's algorithm (RFC 896). Queries cost no sync, so they gather only while the callers before them run.
/// </summary>
/// <typeparam name="TCaller">The receiver of a reply.</typeparam>
/// <param name="fullBatch">A batch of this size is worth its syncs, so it does not wait for the one before.</param>
/// <param name="mayMoreCome">Returns whether the process has other work to do, which may be further callers.</param>
internal sealed class OpenCalls<TCaller>(int fullBatch, Func<bool> mayMoreCome)
    where TCaller : class
{
    private readonly Lookup<ulong, (ServerRequest Request, TCaller Caller)> _calls = new();

    // The callers that wait for a command, held back or under way.
    private int _commands;

    // The callers that only wait for an index or for events. They are no sign of load, and have a limit of their own.
    private int _waits;

    /// <summary>The number of callers that wait.</summary>
    public int Count => _calls.Count;

    /// <summary>Returns whether the caller of a request still waits.</summary>
    public bool Contains(ulong id) => _calls.Contains(id);

    /// <summary>Returns the refusal of a request if too many wait already.</summary>
    public ErrorReply? Objection(ServerRequest request)
    {
        int alike = request is WaitRequest ? _waits : _calls.Count - _waits;
        return alike < Limits.PendingRequestsMax ? null : new(ServerErrorKind.Busy, $"{alike} requests are already waiting");
    }

    /// <summary>Decides how a request that was not added yet goes to the server.</summary>
    public CallRoute RouteOf(ServerRequest request, bool mayGather) => request switch
    {
        ProposeRequest when mayGather && (_commands > 0 || mayMoreCome()) => CallRoute.Held,
        QueryRequest when mayGather && (_calls.Count > _waits || mayMoreCome()) => CallRoute.Deferred,
        _ => _calls.Count > _waits ? CallRoute.Posted : CallRoute.Alone,
    };

    /// <summary>Returns whether a number of held commands should go to the server now.</summary>
    public bool IsBatchDue(int held) => held > 0 && held >= Math.Min(_commands, fullBatch);

    /// <summary>Adds a caller, with a number that no other request to this server has.</summary>
    public void Add(ulong id, ServerRequest request, TCaller caller)
    {
        Invariant.Require(_calls.Add(id, (request, caller)));
        Tally(request, 1);
    }

    /// <summary>Removes the caller of a request that was answered or abandoned; null if it no longer waits.</summary>
    public TCaller? Remove(ulong id)
    {
        if (!_calls.TryTake(id, out (ServerRequest Request, TCaller Caller) call))
        {
            return null;
        }

        Tally(call.Request, -1);
        return call.Caller;
    }

    /// <summary>Removes all callers, because the server has stopped, and returns the reply for each.</summary>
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
