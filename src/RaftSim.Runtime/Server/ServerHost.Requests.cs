using RaftSim.Server;

namespace RaftSim.Runtime;

// Each request stays pending until the server replies, the client cancels, or the server stops.
public sealed partial class ServerHost
{
    private const string ShuttingDown = "the server is shutting down";

    private readonly Lock _callsLock = new();
    private readonly PendingCalls<Call> _calls =
        new(FullBatchSize, static () => ThreadPool.PendingWorkItemCount > 0, RequestMemory.RequestBytesMax);

    private ulong _lastRequestId;
    private bool _isClosedToCalls = true;
    private volatile bool _isStopping;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        request is not null && ServerTraces.IsEnabled
            ? _traces.TraceAsync(request, traced => SubmitAsync(traced, cancellationToken))
            : SubmitAsync(request!, cancellationToken);

    // Not async, so that the reply resumes the caller without an extra continuation.
    private Task<ServerReply> SubmitAsync(ServerRequest request, CancellationToken cancellationToken)
    {
        if (request is null)
        {
            return Task.FromException<ServerReply>(new ArgumentNullException(nameof(request)));
        }

        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<ServerReply>(cancellationToken);
        }

        Call call = new(this, request);
        if (Post(call) is { } rejection)
        {
            return Task.FromResult<ServerReply>(rejection);
        }

        call.RegisterCancellation(cancellationToken);
        Task<ServerReply> replyTask = call.Task;
        return request switch
        {
            GetAgentRequest => AddSetupAsync(replyTask),
            TransferLeadershipRequest or RestoreSnapshotRequest { Step.Verb: RestoreVerb.Commit } =>
                AwaitLocalOutcomeAsync(replyTask, cancellationToken),
            _ => replyTask,
        };
    }

    // The leader's reply to a forwarded request can arrive before this server has heard from the new leader, or has applied the
    // restore. The request has succeeded either way, so the end of the wait is no error.
    private async Task<ServerReply> AwaitLocalOutcomeAsync(Task<ServerReply> replyTask, CancellationToken cancellationToken)
    {
        ServerReply reply = await replyTask.ConfigureAwait(false);
        if (reply is TransferLeadershipReply transfer && transfer.From != transfer.To)
        {
            await WaitAsync(status => !status.Leader.IsNone && status.Leader != transfer.From, _options.ElectionTimeout)
                .ConfigureAwait(false);
        }
        else if (reply is CommandReply restored)
        {
            await WaitAsync(status => status.Applied >= restored.Index, _options.RequestTimeout).ConfigureAwait(false);
        }

        return reply;

        async Task WaitAsync(Func<ServerStatus, bool> condition, Duration limit)
        {
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            Task timeout = Task.Delay(limit.ToTimerDelay(), _options.SystemTime, waiting.Token);
            await Task.WhenAny(WhenStatusAsync(condition, waiting.Token), timeout, _loopEnded.Task).ConfigureAwait(false);
            await waiting.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task<ServerReply> AddSetupAsync(Task<ServerReply> replyTask)
    {
        ServerReply reply = await replyTask.ConfigureAwait(false);
        if (reply is not AgentReply agent)
        {
            return reply;
        }

        ServerOptions options = _options.ToServerOptions(Address, default);
        AgentSetup setup = new(_options.EngineName, _clock.StartTime, _stateMachine is { HasOwnAccessRules: true })
        {
            ElectionTimeout = options.ElectionTimeout,
            HeartbeatInterval = options.HeartbeatInterval,
            FailureTimeout = options.FailureTimeout,
            AutopilotStateInterval = options.AutopilotStateInterval,
            AutopilotReconcileInterval = options.AutopilotReconcileInterval,
            ReconciliationEnabled = options.ReconciliationEnabled,
        };
        return agent with { Setup = setup, Stats = _metrics.Leader.Read(_clock.Now) };
    }

    // Posts a call to the server. Returns an error if it is rejected.
    private ErrorReply? Post(Call call)
    {
        if (_apply is { IsStateMachineThread: true })
        {
            return new ErrorReply(ServerErrorKind.Refused, $"the state machine of {Name} must not call its own server")
            {
                Reason = ReasonCode.CalledFromStateMachine,
            };
        }

        ServerRequest request = call.Request switch
        {
            QueryRequest query => query with { IsAbandoned = call.HasEnded },

            // The caller may change its list while the server reads it.
            JoinRequest { Addresses: not null } join => join with { Addresses = [.. join.Addresses] },
            WriteRecordsRequest { Writes: not null } write => write with { Writes = [.. write.Writes] },
            _ => call.Request,
        };
        CallRoute route;
        bool runsInline;
        lock (_callsLock)
        {
            if (_calls.RejectionReason(request) is { } rejection)
            {
                return rejection;
            }

            route = _calls.RouteOf(request, _allowsInline && MayBatch);

            // With concurrent clients it is faster to let requests accumulate, so that the loop takes them as a batch.
            runsInline = _allowsInline && route == CallRoute.Inline;
            _lastRequestId++;
            ulong id = _lastRequestId;
            call.Id = id;
            bool isAccepted = route switch
            {
                _ when _isStopping || _isClosedToCalls => false,
                CallRoute.Batched => _inbox.TryAddToBatch(id, request, BatchDelayMax),
                CallRoute.Deferred => _inbox.TryDefer(ServerInput.Requested(id, request), BatchDelayMax),
                _ => _inbox.TryPost(ServerInput.Requested(id, request), wakes: !runsInline),
            };
            if (!isAccepted)
            {
                return HostReplies.Unavailable(_isStopping ? ShuttingDown : $"{Name} is not running");
            }

            _calls.Add(id, request, call);
        }

        if (runsInline)
        {
            HandleInline();
        }
        else if (route == CallRoute.Deferred)
        {
            ScheduleQueries();
        }

        ScheduleBatchIfDue();
        return null;
    }

    private int CountCalls()
    {
        lock (_callsLock)
        {
            return _calls.Count;
        }
    }

    private void Complete(ulong requestId, ServerReply reply) => Remove(requestId)?.Complete(reply);

    private Call? Remove(ulong requestId)
    {
        lock (_callsLock)
        {
            return _calls.Remove(requestId);
        }
    }

    // Fails all pending calls, because the server will not reply to them.
    private void FailPendingCalls()
    {
        (Call Caller, ErrorReply Reply)[] pending;
        lock (_callsLock)
        {
            _isClosedToCalls = true;
            pending = _calls.RemoveAll(_failure is null ? ShuttingDown : "the server has failed");
        }

        foreach ((Call call, ErrorReply reply) in pending)
        {
            call.Complete(reply);
        }
    }

    private sealed class Call(ServerHost host, ServerRequest request)
        : TaskCompletionSource<ServerReply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private readonly long? _startedAt = host._metrics.BeginRequest();
        private CancellationTokenRegistration _cancellation;

        public ServerRequest Request { get; } = request;

        public ulong Id { get; set; }

        public bool HasEnded() => Task.IsCompleted;

        // Races with the reply. The lock ensures that a long-lived token never retains a completed call.
        public void RegisterCancellation(CancellationToken token)
        {
            if (!token.CanBeCanceled)
            {
                return;
            }

            CancellationTokenRegistration registration =
                token.UnsafeRegister(static (call, cancelled) => ((Call)call!).Cancel(cancelled), this);
            lock (host._callsLock)
            {
                if (host._calls.Contains(Id))
                {
                    _cancellation = registration;
                    return;
                }
            }

            registration.Unregister();
        }

        // The call must have been removed from the host.
        public void Complete(ServerReply reply)
        {
            _cancellation.Unregister();
            host._metrics.RecordReply(Request, reply, _startedAt);
            SetResult(reply);
        }

        private void Cancel(CancellationToken token)
        {
            host.Remove(Id)?.SetCanceled(token);
            host.ScheduleBatchIfDue();
        }
    }
}
