using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Runtime;

// The event loop. Only one thread at a time accesses the server: the loop, or a thread that handles inputs inline while the loop
// sleeps. Output is buffered during an iteration and delivered afterwards, so an observer never sees a status older than the
// event it received.
//
// Inputs are handled inline by a lone caller, a thread-pool thread with a batch, a connection's reader, DotNext's tasks, or the
// disk or state machine thread. On a follower without clients, the commands of about 2 ms share one wake-up of the state machine
// thread.
public sealed partial class ServerHost
{
    private readonly List<(ulong RequestId, ServerReply Reply)> _replies = [];
    private readonly List<ServerEvent> _events = [];
    private readonly Observers<Subscriber> _subscribers = new();
    private readonly Observers<Action> _statusObservers = new();
    private ServerStatus _status = ServerStatus.Unknown;
    private ServerFailedException? _failure;

    /// <summary>Whether the loop is late, so that <see cref="Status"/> may lack what other servers have long sent.</summary>
    internal bool IsStalled => _stalls.IsStalled(_clock.Now);

    /// <summary>
    /// Calls <paramref name="observer"/> with every event from now on, in order and on a dedicated thread. The server does not
    /// wait for it: while 10,000 events are queued, further ones are dropped. Dispose the result to end the subscription.
    /// </summary>
    public IDisposable Subscribe(Action<ServerEvent> observer)
    {
        ArgumentNullException.ThrowIfNull(observer);
        Subscriber subscriber = new(observer, Name, _logger);
        subscriber.Registration = _subscribers.Add(subscriber);
        return subscriber;
    }

    /// <summary>Waits until the server has applied everything up to an index.</summary>
    internal Task WhenAppliedAsync(LogIndex index, CancellationToken cancellationToken) =>
        WhenStatusAsync(status => status.Applied >= index, cancellationToken);

    /// <summary>Waits until the status of the server meets a condition.</summary>
    internal async Task WhenStatusAsync(Func<ServerStatus, bool> condition, CancellationToken cancellationToken)
    {
        TaskCompletionSource met = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = _statusObservers.Add(Check);
        Check();
        await met.Task.WaitAsync(cancellationToken).ConfigureAwait(false);

        void Check()
        {
            if (condition(Status))
            {
                met.TrySetResult();
            }
        }
    }

    private void Run()
    {
        try
        {
            using HighResolutionTimers timers = new();
            while (_inbox.TryTake(ScheduleIteration(), out ReadOnlySpan<ServerInput> inputs))
            {
                _pause.WaitIfPaused();
                Handle(inputs);
                _ = WakeWorkers();
            }
        }
        catch (Exception e)
        {
            FailUnexpectedly(e);
        }
        finally
        {
            _pause.Close();
            _loopEnded.SetResult();
        }
    }

    // Called by a thread that has posted inputs without waking the loop. If the loop sleeps, this thread handles them
    // itself.
    private void HandleInline()
    {
        // This thread has other work, so it runs at most two iterations and leaves the rest to the loop.
        bool hasMore = HandleBorrowed();
        if (hasMore)
        {
            hasMore = HandleBorrowed();
        }
        if (hasMore)
        {
            _inbox.Wake();
        }
    }

    private void WakeForEngine()
    {
        bool isInline = _allowsInline;
        if (_inbox.TryPost(default, wakes: !isInline) && isInline)
        {
            HandleInline();
        }
    }

    // Returns whether more inputs are queued.
    private bool HandleBorrowed()
    {
        if (!_inbox.TryBorrow(out ReadOnlySpan<ServerInput> inputs))
        {
            return false;
        }

        MonoTime deadline = MonoTime.Never;
        try
        {
            Handle(inputs);
            deadline = ScheduleIteration();
        }
        catch (Exception e)
        {
            FailUnexpectedly(e);
        }

        bool hasMore = _inbox.Return(deadline);
        return WakeWorkers() || hasMore;
    }

    // A woken worker may preempt this thread, so workers are woken only after the iteration, when all their work is queued.
    // Returns whether this thread has run queries itself, whose results are now queued.
    private bool WakeWorkers()
    {
        (_disk as FileDisk)?.Wake();
        bool hasResults = _apply!.TryRunQuickQueries();
        _apply.Wake(isAwaited: _status.Role == RaftRole.Leader || CountCalls() > 0);
        ScheduleBatchIfDue();
        return hasResults;
    }

    private void Handle(ReadOnlySpan<ServerInput> inputs)
    {
        long? startedAt = _metrics.BeginRound();
        DateTimeOffset tracedAt = ServerTraces.IsEnabled ? _time.GetUtcNow() : default;
        ServerStatus before = _status;

        // Read the clock after taking the inputs, so that no lease promise or lease-based reply uses a time earlier than its
        // request.
        MonoTime now = _clock.Now;
        if (_clock.SyncWallClock(now))
        {
            _node!.SetWallClock(_clock.WallClockOrigin);
        }

        RecordStalls(now);
        _node!.Handle(inputs, now);
        (_transport as TcpTransport)?.Flush();
        PublishStatus();
        _options.IterationObserver?.Invoke(_node);
        _metrics.RecordRound(_node, now);
        if (tracedAt != default && _node.Consensus is { } raft)
        {
            _traces.EndRound(before, raft.Status, tracedAt);
        }

        DeliverEvents();
        if (_node.IsStarted && !_started.Task.IsCompleted)
        {
            // Not earlier: a state machine may create its directory anew when it opens it.
            if (_stateMachine is IDiskStateMachine)
            {
                (_disk as FileDisk)?.RequireStateDirectory(_resources.StateDirectory);
            }

            _started.TrySetResult();
        }

        DeliverReplies();
        _metrics.EndRound(startedAt);
        if (_node.IsReadyToStop)
        {
            _inbox.Close();
        }
    }

    private MonoTime ScheduleIteration()
    {
        MonoTime deadline = MonoTime.Min(_node!.NextDeadline, _starvation?.NextDeadline ?? MonoTime.Never);
        _stalls.ExpectIteration(deadline);
        return deadline;
    }

    private void RecordStalls(MonoTime now)
    {
        MonoTime poolWaitsSince = _starvation?.Poll(now) ?? now;
        _node!.Listening.RecordDelay(poolWaitsSince, now);
        _stalls.BeginIteration(poolWaitsSince, now);
    }

    // Handles an invariant violation or unexpected exception. The state cannot be trusted, so the server stops sending.
    private void FailUnexpectedly(Exception reason) =>
        Fail(new ServerFailedException($"{Name} has failed: {ServerLog.ToSingleLine(reason)}", reason));

    // Thread-safe. The first failure wins.
    private void Fail(Exception reason)
    {
        lock (_lifecycle)
        {
            _failure ??= reason as ServerFailedException ?? new ServerFailedException(ServerLog.ToSingleLine(reason), reason);
            _isStopping = true;
            _inbox.Close();
            _pause.Close();
        }
    }

    private void PublishStatus()
    {
        if (_node!.Consensus is not { } raft)
        {
            return;
        }

        RaftStatus now = raft.Status;
        ServerStatus last = _status;
        bool hasNewLeadership = last.Role != now.Role || last.Term != now.Term || last.Leader != now.Leader;
        bool hasProgressed = last.Commit != now.Commit || last.LastIndex != now.LastIndex || last.Applied != now.Applied;
        bool hasCompacted = last.LogStart != now.LogStart || last.Snapshot != now.Snapshot;
        if (hasNewLeadership || hasProgressed || hasCompacted
            || last.Cluster != _node.Cluster
            || last.Divergence != _node.Divergence
            || last.ConfigurationIndex != now.ConfigurationIndex
            || last.IsStarted != _node.IsStarted
            || last.HasApplyBacklog != raft.HasApplyBacklog
            || last.IsReplaying != _node.IsReplaying
            || !ReferenceEquals(last.SnapshotFailure, _node.SnapshotFailure)
            || !ReferenceEquals(last.OutsideError, _node.OutsideError)
            || last.HasPendingSnapshot != _node.HasPendingSnapshot)
        {
            _divergenceFile?.Record(_node.Divergence);
            Publish(new ServerStatus
            {
                IsStarted = _node.IsStarted,
                Id = _node.Id,
                Disk = _node.Disk,
                Cluster = _node.Cluster,
                Role = now.Role,
                Term = now.Term,
                Leader = now.Leader,
                LogStart = now.LogStart,
                Snapshot = now.Snapshot,
                LastIndex = now.LastIndex,
                Commit = now.Commit,
                Applied = now.Applied,
                AclRecordsIndex = _node.State.RecordsIndex,
                HasApplyBacklog = raft.HasApplyBacklog,
                IsReplaying = _node.IsReplaying,
                Divergence = _node.Divergence,
                SnapshotFailure = _node.SnapshotFailure,
                OutsideError = _node.OutsideError,
                HasPendingSnapshot = _node.HasPendingSnapshot,
                ConfigurationIndex = now.ConfigurationIndex,
                Configuration = now.Configuration,
            });
        }
    }

    // Called before a message is sent. Its receiver may complete a client's transfer before this iteration has ended, and the
    // client may then read this server's status.
    private void PublishLeadership()
    {
        ServerStatus last = _status;
        if (last.IsStarted && _node!.Consensus is { } raft
            && (last.Role != raft.Role || last.Term != raft.Term || last.Leader != raft.Leader))
        {
            Publish(last with { Role = raft.Role, Term = raft.Term, Leader = raft.Leader });
        }
    }

    private void Publish(ServerStatus status)
    {
        Volatile.Write(ref _status, status);
        if (_statusObservers.All is { Count: > 0 } observers)
        {
            observers.ToList().ForEach(observer => observer());
        }
    }

    private void DeliverReplies()
    {
        foreach ((ulong requestId, ServerReply reply) in _replies)
        {
            Complete(requestId, reply);
        }

        _replies.Clear();
    }

    private void DeliverEvents()
    {
        foreach (ServerEvent serverEvent in _events)
        {
            _metrics.RecordEvent(serverEvent.Kind);
            if (serverEvent.Kind == ServerEventKind.Fatal)
            {
                Fail(_node!.HasFoundCorruption && _options.DataFolder is { } directory
                    ? CorruptDirectory.Failure(directory, serverEvent.Text)
                    : new ServerFailedException(serverEvent.Text));
            }
            else
            {
                ServerLog.Raised(_eventLogger, Name, serverEvent);
            }

            foreach (Subscriber subscriber in _subscribers.All)
            {
                subscriber.Post(serverEvent);
            }
        }

        _events.Clear();
    }

    // Flushes queued log entries and events before the application continues, because it may exit next.
    private async Task FlushOutputAsync()
    {
        await Task.WhenAll(_subscribers.All.Select(subscriber => subscriber.Dispatcher.FlushAsync(_options.SystemTime)))
            .ConfigureAwait(false);
        await _loggers.Dispatcher.FlushAsync(_options.SystemTime).ConfigureAwait(false);
    }

    private sealed class OutputCollector(ServerHost host) : IServerEvents
    {
        public void Replied(ulong requestId, ServerReply reply) => host._replies.Add((requestId, reply));

        public void Raised(in ServerEvent serverEvent) => host._events.Add(serverEvent);
    }
}
