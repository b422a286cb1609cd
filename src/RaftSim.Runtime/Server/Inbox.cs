using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A thread-safe <see cref="InputQueue"/> with many producers and one consumer, which takes all inputs in one batch. Messages
/// from other servers are dropped when too many are queued, or too many bytes of forwarded requests; local inputs never are.
/// </summary>
/// <remarks>
/// While the server thread sleeps, a producer can borrow the inputs and handle them inline. That avoids the wake-up latency,
/// which dominates commit latency under light load.
/// </remarks>
internal sealed class Inbox(MonotonicClock clock, int receivedMax, long forwardedBytesMax = long.MaxValue)
{
    private readonly InputQueue _inputs = new();
    private readonly RequestBudget _forwarded = new(forwardedBytesMax);
    private readonly Lock _gate = new();
    private readonly Signal _signal = new();
    private int _receivedCount;
    private MonoTime _deadline;
    private MonoTime _sleepsUntil;
    private bool _isAsleep;
    private bool _isSignaled;
    private bool _isBorrowed;
    private bool _isClosed;

    /// <summary>The number of queued inputs.</summary>
    public int Depth
    {
        get
        {
            lock (_gate)
            {
                return _inputs.Count + _inputs.BatchedCount;
            }
        }
    }

    /// <summary>The number of requests in the pending batch. Read without the lock, so it may be slightly stale.</summary>
    public int BatchedCount => _inputs.BatchedCount;

    /// <summary>Posts a message from another server; false when it was dropped.</summary>
    /// <param name="envelope">The message.</param>
    /// <param name="wakes">Whether to wake the server thread. Otherwise, <see cref="TryBorrow"/> must follow.</param>
    public bool TryPostReceived(in Envelope envelope, bool wakes = true) => TryPost(ServerInput.Received(envelope), wakes);

    /// <summary>Posts an input that must not be lost; false when the server has stopped.</summary>
    /// <param name="input">The input.</param>
    /// <param name="wakes">Whether to wake the server thread. Otherwise, <see cref="TryBorrow"/> must follow.</param>
    public bool TryPost(in ServerInput input, bool wakes = true)
    {
        bool isMessage = input.Kind == ServerInputKind.Received;
        lock (_gate)
        {
            if (_isClosed || (isMessage && !TryCount(input.Envelope)))
            {
                return false;
            }

            _inputs.Post(input);
            _isSignaled |= wakes;
        }

        if (wakes)
        {
            _signal.Set();
        }

        return true;
    }

    /// <summary>
    /// Buffers a request until <see cref="ReleaseBatch"/> or the next posted request, but at most for the timeout. Returns false
    /// if the server has stopped.
    /// </summary>
    public bool TryAddToBatch(ulong id, ServerRequest request, Duration timeout)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return false;
            }

            if (!_inputs.AddToBatch(id, request))
            {
                return true;
            }

            _inputs.SetBatchDeadline(clock.Now, timeout);
            if (_sleepsUntil <= _inputs.BatchDeadline)
            {
                return true;
            }
        }

        _signal.Set();
        return true;
    }

    /// <summary>
    /// Posts an input that can wait for the next loop iteration, for <see cref="EndDeferral"/>, or for the timeout, whichever
    /// comes first. Returns false when the server has stopped.
    /// </summary>
    public bool TryDefer(in ServerInput input, Duration timeout)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return false;
            }

            if (!_inputs.Defer(input) || !_inputs.SetDeferralDeadline(clock.Now, timeout))
            {
                return true;
            }
        }

        _signal.Set();
        return true;
    }

    /// <summary>Makes deferred inputs ordinary ones. <see cref="TryBorrow"/> must follow.</summary>
    public void EndDeferral()
    {
        lock (_gate)
        {
            _inputs.EndDeferral();
        }
    }

    /// <summary>Posts the batched requests. <see cref="TryBorrow"/> must follow.</summary>
    public void ReleaseBatch()
    {
        lock (_gate)
        {
            _inputs.ReleaseBatch();
        }
    }

    /// <summary>
    /// Blocks until an input arrives or the deadline passes, and takes all inputs in FIFO order. Returns false if the inbox is
    /// closed. The inputs are valid until the next call.
    /// </summary>
    public bool TryTake(MonoTime deadline, out ReadOnlySpan<ServerInput> inputs)
    {
        _inputs.ClearTaken();
        _deadline = deadline;
        while (true)
        {
            lock (_gate)
            {
                MonoTime now = clock.Now;
                MonoTime timeout = _inputs.Expire(now);
                _isAsleep = _isBorrowed || (!_inputs.IsIterationDue && !_isClosed && now < _deadline);
                if (!_isAsleep)
                {
                    inputs = Take();
                    return !_isClosed;
                }

                // The thread that has borrowed the inputs wakes this one when it returns them.
                _isSignaled &= _isBorrowed;
                _sleepsUntil = _isBorrowed ? timeout : MonoTime.Min(_deadline, timeout);
            }

            clock.Wait(_signal, _sleepsUntil);
        }
    }

    /// <summary>
    /// Takes all inputs if the server thread sleeps; false if it is awake and will take them itself.
    /// <see cref="Return"/> must follow. Until then, the caller is the only thread that may use the server.
    /// </summary>
    public bool TryBorrow(out ReadOnlySpan<ServerInput> inputs)
    {
        lock (_gate)
        {
            bool staysAsleep = _isAsleep && !_isSignaled;
            if (!staysAsleep || _isBorrowed || _isClosed || _inputs.Count == 0)
            {
                inputs = default;
                return false;
            }

            _isBorrowed = true;
            inputs = Take();
            return true;
        }
    }

    /// <summary>Ends the exclusive access that <see cref="TryBorrow"/> granted.</summary>
    /// <param name="deadline">When the server thread must wake.</param>
    /// <returns>Whether more inputs are queued. If so, <see cref="TryBorrow"/> or <see cref="Wake"/> must follow.</returns>
    public bool Return(MonoTime deadline)
    {
        _inputs.ClearTaken();
        lock (_gate)
        {
            _isBorrowed = false;
            _deadline = deadline;
            bool mustWake = _isSignaled || _isClosed || MonoTime.Min(deadline, _inputs.BatchDeadline) < _sleepsUntil;
            if (!mustWake)
            {
                return _inputs.IsIterationDue;
            }
        }

        _signal.Set();
        return false;
    }

    /// <summary>Wakes the server thread, which takes the inputs that were posted without waking it.</summary>
    public void Wake() => _signal.Set();

    /// <summary>Stops accepting inputs, and wakes the consumer. Queued inputs are dropped.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        _signal.Set();
    }

    // The origin of a forwarded request sends it again if it was dropped.
    private bool TryCount(in Envelope envelope)
    {
        if (_receivedCount >= receivedMax)
        {
            return false;
        }

        if (envelope.Message.Body is ForwardedRequest { Request: var request })
        {
            if (_forwarded.RejectionReason(request) is not null)
            {
                return false;
            }

            _forwarded.Add(request);
        }

        _receivedCount++;
        return true;
    }

    private ReadOnlySpan<ServerInput> Take()
    {
        _forwarded.Clear();
        _receivedCount = 0;
        return _inputs.Take();
    }
}
