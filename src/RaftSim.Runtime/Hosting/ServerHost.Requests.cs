using RaftSim.Server;

namespace RaftSim.Runtime;

// Each request stays pending until the server replies, the client cancels, or the server stops.
public sealed partial class ServerHost
{
    private const string ShuttingDown = "the server is shutting down";

    private readonly Lock _calling = new();
    private readonly OpenCalls<Call> _calls = new(FullBatch, static () => ThreadPool.PendingWorkItemCount > 0);
    private ulong _lastRequestId;
    private bool _isClosedToCalls = true;
    private volatile bool _isStopping;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        request is not null && ServerTraces.IsOn
            ? _traces.FollowAsync(request, traced => AskAsync(traced, cancellationToken))
            : AskAsync(request!, cancellationToken);

    // Not async, so that the reply resumes the caller without an extra continuation.
    private Task<ServerReply> AskAsync(ServerRequest request, CancellationToken cancellationToken)
    {
        if (request is null)
        {
            return Task.FromException<ServerReply>(new ArgumentNullException(nameof(request)));
        }

        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<ServerReply>(cancellationToken);
        }

        long? askedAt = _metrics.BeginRequest();
        Call call = new(this, request);
        if (Post(call) is { } refusal)
        {
            return Task.FromResult<ServerReply>(refusal);
        }

        call.EndWhenCancelled(cancellationToken);
        Task<ServerReply> answer = _metrics.MeasuresRequests ? MeasureAsync(call, askedAt) : call.Task;
        return request is GetAgentRequest ? AddSetupAsync(answer) : answer;
    }

    private async Task<ServerReply> AddSetupAsync(Task<ServerReply> answer)
    {
        ServerReply reply = await answer.ConfigureAwait(false);
        string engine = _options.Engine?.Name ?? "builtin";
        bool hasOwnRules = _stateMachine is { HasOwnAccessRules: true };
        return reply is AgentReply agent
            ? agent with
            {
                Setup = new(engine, _options.ToServerOptions(Address, default), _clock.StartTime, hasOwnRules),
                Figures = _metrics.Leader.Read(_clock.Now),
            }
            : reply;
    }

    private async Task<ServerReply> MeasureAsync(Call call, long? askedAt)
    {
        ServerReply reply = await call.Task.ConfigureAwait(false);
        _metrics.Answered(call.Request, reply, askedAt);
        return reply;
    }

    // Posts a call to the server. Returns an error if it is rejected.
    private ErrorReply? Post(Call call)
    {
        if (_apply is { IsCalling: true })
        {
            return new ErrorReply(ServerErrorKind.Refused, $"the state machine of {Name} must not call its own server")
            {
                Reason = ReasonCode.CalledFromStateMachine,
            };
        }

        ServerRequest request = call.Request is QueryRequest query ? query with { IsAbandoned = call.HasEnded } : call.Request;
        CallRoute route;
        bool isAlone;
        lock (_calling)
        {
            if (_calls.Objection(request) is { } objection)
            {
                return objection;
            }

            route = _calls.RouteOf(request, _handlesAnywhere && MayGather);

            // With concurrent clients it is faster to let requests accumulate, so that the loop takes them as a batch.
            isAlone = _handlesAnywhere && route == CallRoute.Alone;
            ulong id = call.Id = ++_lastRequestId;
            bool isTaken = !_isStopping && !_isClosedToCalls && route switch
            {
                CallRoute.Held => _inbox.TryHold(id, request, HoldMax),
                CallRoute.Deferred => _inbox.TryDefer(ServerInput.Requested(id, request), HoldMax),
                _ => _inbox.TryPost(ServerInput.Requested(id, request), wakes: !isAlone),
            };
            if (!isTaken)
            {
                return HostReplies.Unavailable(_isStopping ? ShuttingDown : $"{Name} is not running");
            }

            _calls.Add(id, request, call);
        }

        if (isAlone)
        {
            HandleHere();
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
        lock (_calling)
        {
            return _calls.Count;
        }
    }

    private void Answer(ulong requestId, ServerReply reply) => Remove(requestId)?.Answer(reply);

    private Call? Remove(ulong requestId)
    {
        lock (_calling)
        {
            return _calls.Remove(requestId);
        }
    }

    // Fails all pending calls, because the server will not reply to them.
    private void AnswerEverybody()
    {
        (Call Caller, ErrorReply Reply)[] left;
        lock (_calling)
        {
            _isClosedToCalls = true;
            left = _calls.RemoveAll(_failure is null ? ShuttingDown : "the server has failed");
        }

        foreach ((Call call, ErrorReply reply) in left)
        {
            call.Answer(reply);
        }
    }

    private sealed class Call(ServerHost host, ServerRequest request)
        : TaskCompletionSource<ServerReply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private CancellationTokenRegistration _cancellation;

        public ServerRequest Request { get; } = request;

        public ulong Id { get; set; }

        public bool HasEnded() => Task.IsCompleted;

        // Races with the reply. The lock ensures that a long-lived token never retains a completed call.
        public void EndWhenCancelled(CancellationToken token)
        {
            if (!token.CanBeCanceled)
            {
                return;
            }

            CancellationTokenRegistration registration =
                token.UnsafeRegister(static (call, cancelled) => ((Call)call!).Cancel(cancelled), this);
            lock (host._calling)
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
        public void Answer(ServerReply reply)
        {
            _cancellation.Unregister();
            SetResult(reply);
        }

        private void Cancel(CancellationToken token)
        {
            host.Remove(Id)?.SetCanceled(token);
            host.ScheduleBatchIfDue();
        }
    }
}
