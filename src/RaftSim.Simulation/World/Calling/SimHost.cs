using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Passes client requests to one incarnation of a server, as <c>ServerHost</c> does. The logic is in
/// <see cref="OpenCalls{TCaller}"/> and <see cref="InputQueue"/>; this class replaces the thread pool and the server's dedicated
/// thread with events.
/// </summary>
internal sealed class SimHost
{
    private const string StopReason = "the server has stopped";

    private static readonly Duration _poolDelay = Duration.Microseconds(60);
    private static readonly Duration _starvedPoolDelay = Duration.Milliseconds(4);

    private readonly SimWorld _world;
    private readonly SimServer _server;
    private readonly Draw _draw;
    private readonly InputQueue _inputs = new();
    private readonly OpenCalls<SimRequest> _calls;
    private MonoTime _sleepsUntil = MonoTime.Never;
    private ulong _draws;
    private bool _isPoolBusy;
    private bool _isBatchScheduled;
    private bool _areQueriesScheduled;
    private bool _isClosed;

    public SimHost(SimWorld world, SimServer server)
    {
        (_world, _server) = (world, server);
        _draw = Draw.Of(world.Seed, Concern.Host).At(server.Number).At(server.Incarnation);

        // A batch of the real size would seldom be full.
        int fullBatch = 2 << _draw.Below(HostKey.FullBatch, 4);
        _calls = new(fullBatch, () => _isPoolBusy);
    }

    private MonoTime Now => _world.Callers.Now;

    /// <summary>Returns an error if too many requests are pending. Only tests reach that limit.</summary>
    public ErrorReply? Objection(ServerRequest request) => _calls.Objection(request);

    /// <summary>Accepts a request. Unless it may be batched, the server receives it immediately.</summary>
    public void Call(SimRequest call, bool mayGather)
    {
        _isPoolBusy = mayGather && _draw.At(_draws++).PerMille(HostKey.IsPoolBusy, 50);
        CallRoute route = _calls.RouteOf(call.Request, mayGather);
        _calls.Add(call.Id, call.Request, call);
        switch (route)
        {
            case CallRoute.Held:
                Hold(call);
                break;
            case CallRoute.Deferred:
                Defer(call);
                break;
            default:
                Post(ServerInput.Requested(call.Id, call.Request));
                break;
        }

        ScheduleBatchIfDue();
    }

    /// <summary>Passes an input to the server immediately.</summary>
    public void Post(in ServerInput input)
    {
        _inputs.Post(input);
        RunRound();
    }

    /// <summary>Delivers the server's reply to the client, if it is still waiting.</summary>
    public void Answer(SimRequest request, ServerReply reply) => Tell(End(request), reply);

    /// <summary>
    /// Removes and returns a pending call; null if it is no longer pending. The server still processes the request.
    /// </summary>
    public SimRequest? End(SimRequest request)
    {
        SimRequest? caller = _calls.Remove(request.Id);
        ScheduleBatchIfDue();
        return caller;
    }

    /// <summary>Fails all pending calls, because the server has stopped. Queued requests are lost.</summary>
    public void Close()
    {
        _isClosed = true;
        foreach ((SimRequest caller, ErrorReply reply) in _calls.RemoveAll(StopReason))
        {
            Tell(caller, reply);
        }
    }

    // The server may be in the middle of a step, so the client's callback runs after it.
    private void Tell(SimRequest? caller, ServerReply reply)
    {
        if (caller?.Answered is { } answered)
        {
            _world.Callers.After(Duration.Zero, () => answered(reply));
        }
    }

    private void Hold(SimRequest call)
    {
        if (_inputs.Hold(call.Id, call.Request))
        {
            _inputs.LimitHold(Now, InputQueue.HoldMax);
            Wake();
        }
    }

    private void Defer(SimRequest call)
    {
        if (_inputs.Defer(ServerInput.Requested(call.Id, call.Request)) && _inputs.LimitDeferral(Now, InputQueue.HoldMax))
        {
            Wake();
        }

        if (!_areQueriesScheduled)
        {
            _areQueriesScheduled = true;
            OnPool(() =>
            {
                _areQueriesScheduled = false;
                _inputs.EndDeferral();
                RunRoundIfDue();
            });
        }
    }

    private void ScheduleBatchIfDue()
    {
        if (_isClosed || _isBatchScheduled)
        {
            return;
        }

        if (_calls.IsBatchDue(_inputs.HeldCount))
        {
            _isBatchScheduled = true;
            OnPool(HandleBatch);
        }
    }

    private void HandleBatch()
    {
        _isBatchScheduled = false;
        if (_calls.IsBatchDue(_inputs.HeldCount))
        {
            _inputs.Release();
            RunRoundIfDue();
        }
    }

    // Simulates the server's dedicated thread, which enforces the maximum batching delays.
    private void Wake()
    {
        _sleepsUntil = _sleepsUntil > Now ? _sleepsUntil : MonoTime.Never;
        MonoTime limit = _inputs.Expire(Now);
        if (limit < _sleepsUntil)
        {
            _sleepsUntil = limit;
            After(limit - Now, Wake);
        }

        RunRoundIfDue();
    }

    private void OnPool(Action work)
    {
        Draw draw = _draw.At(_draws++);
        After(draw.Around(HostKey.PoolDelay, draw.PerMille(HostKey.IsPoolStarved, 100) ? _starvedPoolDelay : _poolDelay), work);
    }

    private void After(Duration span, Action work) => _world.Callers.After(span, () =>
    {
        if (!_isClosed)
        {
            work();
            ScheduleBatchIfDue();
        }
    });

    private void RunRoundIfDue()
    {
        if (_inputs.IsRoundDue)
        {
            RunRound();
        }
    }

    private void RunRound()
    {
        _world.Loop.Take(_server, _inputs.Take());
        _inputs.Forget();
    }

    // Draw keys for a host, its calls and its work items.
    private static class HostKey
    {
        public const ushort FullBatch = 1;
        public const ushort IsPoolBusy = 2;
        public const ushort IsPoolStarved = 3;
        public const ushort PoolDelay = 4;
    }
}
