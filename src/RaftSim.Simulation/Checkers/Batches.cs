using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the way of requests from their callers to one running server, and of the replies back. Each request arrives once, in
/// the order of the calls, and waits exactly for the documented reasons. Source: docs/ARCHITECTURE.md, Threads.
/// </summary>
/// <param name="server">The number of the server.</param>
/// <param name="fullBatch">The number of commands that do not wait for earlier ones.</param>
internal sealed class Batches(int server, int fullBatch)
{
    public const string Name = "batches";

    private static readonly Duration _waitMax = Duration.Milliseconds(2);

    private readonly Queue<(SimRequest Request, MonoTime Since)> _waiting = new();

    // The callers that wait for a reply, and whether the request of each is a command that the server has.
    private readonly Lookup<ulong, bool> _open = new();
    private int _underWay;
    private int _commands;
    private int _watches;
    private bool _mustWait;

    // How many of the first waiting requests have a reason to go to the server.
    private int _released;

    /// <summary>Checks a call. Callers that only watch are no load.</summary>
    /// <param name="request">The request.</param>
    /// <param name="route">How it goes to the server.</param>
    /// <param name="mayGather">Whether it is allowed to wait for others.</param>
    /// <param name="isPoolBusy">Whether work waits for the thread pool.</param>
    /// <param name="now">The time.</param>
    public void Called(SimRequest request, CallRoute route, bool mayGather, bool isPoolBusy, MonoTime now)
    {
        RequireTimely(now);
        bool isAlone = _open.Count == _watches;
        CallRoute due = request.Request switch
        {
            ProposeRequest when mayGather && (isPoolBusy || _commands > 0) => CallRoute.Held,
            QueryRequest when mayGather && (isPoolBusy || !isAlone) => CallRoute.Deferred,
            _ => isAlone ? CallRoute.Alone : CallRoute.Posted,
        };
        if (route != due)
        {
            throw Violation($"request {request.Id} is treated as {route}, but must be treated as {due}");
        }

        // A query releases the commands before it, and joins their round.
        _mustWait = route == CallRoute.Held || (route == CallRoute.Deferred && _waiting.Count == 0);
        _waiting.Enqueue((request, now));
        _released = route == CallRoute.Held ? _released : _waiting.Count;
        _open.Add(request.Id, false);
        Tally(request, 1);
    }

    /// <summary>Records an input that does not wait, and so releases all requests before it.</summary>
    public void Released() => _released = _waiting.Count;

    /// <summary>Checks the end of the latest call: exactly a command or a query that is not alone still waits.</summary>
    public void Returned(CallRoute route)
    {
        if (route is CallRoute.Alone or CallRoute.Posted && _waiting.Count > 0)
        {
            throw Violation($"request {_waiting.Last().Request.Id} waits although it is alone, or neither command nor query");
        }

        if (_mustWait && _waiting.Count == 0)
        {
            throw Violation("a request that is not alone does not wait for others");
        }
    }

    /// <summary>Checks an input that the server receives.</summary>
    public void Received(in ServerInput input, MonoTime now)
    {
        RequireTimely(now);
        SimRequest? next = _waiting.TryDequeue(out (SimRequest Request, MonoTime Since) first) ? first.Request : null;
        bool isStop = input.Kind == ServerInputKind.StopRequested;
        if (isStop ? next is not null : next?.Id != input.Number || !ReferenceEquals(next.Request, input.Body))
        {
            throw Violation($"{(next is null ? "no request" : $"request {next.Id}")} was next, but the server received "
                + (isStop ? "the request to stop" : $"something else as request {input.Number}"));
        }

        if (next is not null)
        {
            RequireReason(next, now - first.Since);
        }

        if (next is { Request: ProposeRequest } && _open.Contains(next.Id))
        {
            _open[next.Id] = true;
            _underWay++;
        }
    }

    /// <summary>Checks that the end of a request, by a reply or not, has reached its own caller if that waited.</summary>
    public void Ended(SimRequest request, SimRequest? caller)
    {
        bool isOpen = _open.TryTake(request.Id, out bool isUnderWay);
        _underWay -= isUnderWay ? 1 : 0;
        Tally(request, isOpen ? -1 : 0);
        if (caller != (isOpen ? request : null))
        {
            throw Violation($"the end of request {request.Id} reached {(caller is null ? "no caller" : $"caller {caller.Id}")}");
        }
    }

    /// <summary>Checks a moment in which the thread pool has no order to pass requests on.</summary>
    public void Rests()
    {
        if (_waiting.Count > 0 && (_underWay == 0 || _waiting.Count >= fullBatch))
        {
            throw Violation($"{_waiting.Count} requests wait for the time limit, although {_underWay} commands are under way and "
                + $"a batch is full at {fullBatch}");
        }
    }

    /// <summary>Checks the replies when the server stops: every caller gets one, and a write may have been carried out.</summary>
    public void Stopped((SimRequest Caller, ErrorReply Reply)[] replies)
    {
        foreach ((SimRequest caller, ErrorReply reply) in replies)
        {
            Ended(caller, caller);
            bool hasEffect = caller.Request is JoinRequest || RequestKinds.Of(caller.Request) is { IsWrite: true };
            if (hasEffect != (reply.Kind == ServerErrorKind.OutcomeUnknown))
            {
                throw Violation($"the stop ended request {caller.Id}, a {caller.Request.GetType().Name}, as {reply.Kind}");
            }
        }

        if (_open.Count > 0)
        {
            throw Violation($"{_open.Count} callers have no reply after the stop");
        }
    }

    private void Tally(SimRequest request, int change)
    {
        _commands += request.Request is ProposeRequest ? change : 0;
        _watches += request.Request is WaitRequest ? change : 0;
    }

    // A batch leaves when it has as many commands as there are callers of commands, so that none is under way.
    private void RequireReason(SimRequest leaving, Duration waited)
    {
        int batch = _waiting.Count + 1;
        if (_released == 0 && waited < _waitMax && batch < Math.Min(_commands, fullBatch))
        {
            throw Violation($"request {leaving.Id} leaves after {waited} in a batch of {batch}, while others are under way");
        }

        _released = (_released == 0 ? batch : _released) - 1;
    }

    private void RequireTimely(MonoTime now)
    {
        if (_waiting.TryPeek(out (SimRequest Request, MonoTime Since) first) && now - first.Since > _waitMax)
        {
            throw Violation($"request {first.Request.Id} has waited for {now - first.Since}: at most {_waitMax} are allowed");
        }
    }

    private ViolationException Violation(string what) => new(Name, $"at server {server}, {what}");
}
