using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Passes client requests to one incarnation of a server, as <c>ServerHost</c> does. The logic is in
/// <see cref="PendingCalls{TCaller}"/> and <see cref="InputQueue"/>; this class replaces the thread pool and the server's
/// dedicated thread with events.
/// </summary>
internal sealed class SimHost
{
    private const string StopReason = "the server has stopped";

    private static readonly Duration _poolDelay = Duration.Microseconds(60);
    private static readonly Duration _starvedPoolDelay = Duration.Milliseconds(4);

    private readonly World _world;
    private readonly SimServer _server;
    private readonly Draw _draw;
    private readonly InputQueue _inputs = new();
    private readonly PendingCalls<SimRequest> _calls;
    private MonoTime _sleepsUntil = MonoTime.Never;
    private ulong _draws;
    private bool _isPoolBusy;
    private bool _isBatchScheduled;
    private bool _areQueriesScheduled;
    private bool _isClosed;

    public SimHost(World world, SimServer server)
    {
        _world = world;
        _server = server;
        _draw = Draw.Of(world.Seed, RandomStream.Host).At(server.Number).At(server.Incarnation);

        // A batch of the real size would seldom be full.
        int fullBatch = 2 << _draw.Below(HostKey.FullBatch, 4);
        _calls = new(fullBatch, () => _isPoolBusy, server.Options.RequestBytesMax);
    }

    private MonoTime Now => _world.Clients.Now;

    /// <summary>Returns an error if too many requests are pending. Only tests reach that limit.</summary>
    public ErrorReply? RejectionReason(ServerRequest request) => _calls.RejectionReason(request);

    /// <summary>Accepts a request. Unless it may be batched, the server receives it immediately.</summary>
    public void Call(SimRequest call, bool mayBatch)
    {
        _isPoolBusy = mayBatch && _draw.At(_draws++).PerMille(HostKey.IsPoolBusy, 50);
        CallRoute route = _calls.RouteOf(call.Request, mayBatch);
        _calls.Add(call.Id, call.Request, call);
        switch (route)
        {
            case CallRoute.Batched:
                HoldForBatch(call);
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
        RunIteration();
    }

    /// <summary>Delivers the server's reply to the client, if it is still waiting.</summary>
    public void DeliverReply(SimRequest request, ServerReply reply) => Notify(StopWaiting(request), reply);

    /// <summary>
    /// Removes and returns a pending call; null if it is no longer pending. The server still processes the request.
    /// </summary>
    public SimRequest? StopWaiting(SimRequest request)
    {
        SimRequest? client = _calls.Remove(request.Id);
        ScheduleBatchIfDue();
        return client;
    }

    /// <summary>Fails all pending calls, because the server has stopped. Queued requests are lost.</summary>
    public void Close()
    {
        _isClosed = true;
        foreach ((SimRequest client, ErrorReply reply) in _calls.RemoveAll(StopReason))
        {
            Notify(client, reply);
        }
    }

    // The server may be in the middle of a step, so the client's callback runs after it.
    private void Notify(SimRequest? client, ServerReply reply)
    {
        if (client?.OnReply is { } onReply)
        {
            _world.Clients.After(Duration.Zero, () => onReply(reply));
        }
    }

    private void HoldForBatch(SimRequest call)
    {
        if (_inputs.AddToBatch(call.Id, call.Request))
        {
            _inputs.SetBatchDeadline(Now, InputQueue.BatchDelayMax);
            Wake();
        }
    }

    private void Defer(SimRequest call)
    {
        if (_inputs.Defer(ServerInput.Requested(call.Id, call.Request))
            && _inputs.SetDeferralDeadline(Now, InputQueue.BatchDelayMax))
        {
            Wake();
        }

        if (!_areQueriesScheduled)
        {
            _areQueriesScheduled = true;
            OnThreadPool(() =>
            {
                _areQueriesScheduled = false;
                _inputs.EndDeferral();
                RunIterationIfDue();
            });
        }
    }

    private void ScheduleBatchIfDue()
    {
        if (_isClosed || _isBatchScheduled)
        {
            return;
        }

        if (_calls.IsBatchDue(_inputs.BatchedCount))
        {
            _isBatchScheduled = true;
            OnThreadPool(HandleBatch);
        }
    }

    private void HandleBatch()
    {
        _isBatchScheduled = false;
        if (_calls.IsBatchDue(_inputs.BatchedCount))
        {
            _inputs.ReleaseBatch();
            RunIterationIfDue();
        }
    }

    // Simulates the server's dedicated thread, which enforces the maximum batching delays.
    private void Wake()
    {
        if (_sleepsUntil <= Now)
        {
            _sleepsUntil = MonoTime.Never;
        }

        MonoTime limit = _inputs.Expire(Now);
        if (limit < _sleepsUntil)
        {
            _sleepsUntil = limit;
            After(limit - Now, Wake);
        }

        RunIterationIfDue();
    }

    private void OnThreadPool(Action work)
    {
        Draw draw = _draw.At(_draws++);
        Duration meanDelay = draw.PerMille(HostKey.IsPoolStarved, 100) ? _starvedPoolDelay : _poolDelay;
        After(draw.Around(HostKey.PoolDelay, meanDelay), work);
    }

    private void After(Duration delay, Action work) => _world.Clients.After(delay, () =>
    {
        if (!_isClosed)
        {
            work();
            ScheduleBatchIfDue();
        }
    });

    private void RunIterationIfDue()
    {
        if (_inputs.IsIterationDue)
        {
            RunIteration();
        }
    }

    private void RunIteration()
    {
        _world.Loop.Submit(_server, _inputs.Take());
        _inputs.ClearTaken();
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
