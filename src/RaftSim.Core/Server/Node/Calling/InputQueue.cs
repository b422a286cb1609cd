namespace RaftSim.Server;

/// <summary>
/// The pending inputs of a server's event loop. Requests can be batched, so that more of them share an iteration.
/// They keep their order with all other requests. A deferred input does not start an iteration, but joins the next one.
/// </summary>
internal sealed class InputQueue
{
    private const int InitialCapacity = 4;

    // After a burst the buffers shrink back to this.
    private const int RetainedCapacity = 4_096;

    private readonly List<(ulong Id, ServerRequest Request)> _batched = [];
    private ServerInput[] _pending = new ServerInput[InitialCapacity];
    private ServerInput[] _taken = new ServerInput[InitialCapacity];
    private int _takenCount;
    private int _deferredCount;
    private MonoTime _deferredUntil;

    /// <summary>The default maximum delay for batched requests and deferred inputs.</summary>
    public static Duration BatchDelayMax => Duration.Milliseconds(2);

    /// <summary>The number of inputs for the next iteration. Excludes batched requests.</summary>
    public int Count { get; private set; }

    /// <summary>The number of batched requests.</summary>
    public int BatchedCount => _batched.Count;

    /// <summary>The deadline for releasing the batched requests.</summary>
    public MonoTime BatchDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Whether a pending input triggers an iteration.</summary>
    public bool IsIterationDue => Count > _deferredCount;

    /// <summary>
    /// Adds an input to the next iteration. A request, or the request to stop, is ordered after the batched requests.
    /// </summary>
    public void Post(in ServerInput input)
    {
        if (input.Kind is ServerInputKind.Requested or ServerInputKind.StopRequested)
        {
            ReleaseBatch();
        }

        Add(input);
    }

    /// <summary>Batches a request. Returns true for the first of a batch; <see cref="SetBatchDeadline"/> must follow.</summary>
    public bool AddToBatch(ulong id, ServerRequest request)
    {
        _batched.Add((id, request));
        return _batched.Count == 1;
    }

    /// <summary>Sets the deadline of a new batch.</summary>
    public void SetBatchDeadline(MonoTime now, Duration delay) => BatchDeadline = now + delay;

    /// <summary>Adds the batched requests to the next iteration.</summary>
    public void ReleaseBatch()
    {
        foreach ((ulong id, ServerRequest request) in _batched)
        {
            Add(ServerInput.Requested(id, request));
        }

        _batched.Clear();
        BatchDeadline = MonoTime.Never;
    }

    /// <summary>Posts a deferred input. Returns true for the first; <see cref="SetDeferralDeadline"/> must follow.</summary>
    public bool Defer(in ServerInput input)
    {
        Post(input);
        _deferredCount++;
        return _deferredCount == 1;
    }

    /// <summary>
    /// Sets the deadline of deferred inputs, and returns whether it has changed. A deadline is reused until it passes, so that
    /// the server's thread is notified only once.
    /// </summary>
    public bool SetDeferralDeadline(MonoTime now, Duration delay)
    {
        if (now < _deferredUntil)
        {
            return false;
        }

        _deferredUntil = now + delay;
        return true;
    }

    /// <summary>Makes deferred inputs ordinary ones.</summary>
    public void EndDeferral() => _deferredCount = 0;

    /// <summary>Releases the batched and deferred inputs whose deadline has passed, and returns the next deadline.</summary>
    public MonoTime Expire(MonoTime now)
    {
        if (now >= BatchDeadline)
        {
            ReleaseBatch();
        }

        if (now < _deferredUntil)
        {
            return MonoTime.Min(BatchDeadline, _deferredUntil);
        }

        EndDeferral();
        return BatchDeadline;
    }

    /// <summary>Takes the inputs of an iteration, in their order. They are valid until <see cref="ClearTaken"/>.</summary>
    public ReadOnlySpan<ServerInput> Take()
    {
        if (_taken.Length > RetainedCapacity && Count < RetainedCapacity)
        {
            _taken = new ServerInput[RetainedCapacity];
        }

        (_pending, _taken) = (_taken, _pending);
        _takenCount = Count;
        Count = 0;
        _deferredCount = 0;
        return new ReadOnlySpan<ServerInput>(_taken, 0, _takenCount);
    }

    /// <summary>
    /// Drops the inputs that were taken, because entries and replies can be large. It shares no state with posting.
    /// </summary>
    public void ClearTaken()
    {
        Array.Clear(_taken, 0, _takenCount);
        _takenCount = 0;
    }

    private void Add(in ServerInput input)
    {
        if (Count == _pending.Length)
        {
            Array.Resize(ref _pending, Count * 2);
        }

        _pending[Count++] = input;
    }
}
