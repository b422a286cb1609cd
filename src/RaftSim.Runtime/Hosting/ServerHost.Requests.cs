using RaftSim.Server;

namespace RaftSim.Runtime;

// Each caller waits for its own entry until the server answers, the caller gives up, or the server stops.
public sealed partial class ServerHost
{
    private const string ShuttingDown = "the server is shutting down";

    private readonly Lock _calling = new();
    private readonly Dictionary<ulong, Call> _calls = [];
    private ulong _lastRequestId;

    // The calls that only wait for an index or for events. They are no sign of load, and have a limit of their own.
    private int _waits;
    private bool _isClosedToCalls = true;
    private volatile bool _isStopping;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        request is not null && ServerTraces.IsOn
            ? _traces.FollowAsync(request, traced => AskAsync(traced, cancellationToken))
            : AskAsync(request!, cancellationToken);

    // This method is not async, so that the answer resumes the caller without a step in between.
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
        return reply is AgentReply agent
            ? agent with { Setup = new(engine, _options.ToServerOptions(Address, default), _clock.StartTime) }
            : reply;
    }

    private async Task<ServerReply> MeasureAsync(Call call, long? askedAt)
    {
        ServerReply reply = await call.Task.ConfigureAwait(false);
        _metrics.Answered(call.Request, reply, askedAt);
        return reply;
    }

    // Passes a call to the server. Returns the reason if that is not possible.
    private ErrorReply? Post(Call call)
    {
        if (_apply is { IsCalling: true })
        {
            return new ErrorReply(ServerErrorKind.Refused, $"the state machine of {Name} must not call its own server")
            {
                Reason = ReasonCode.CalledFromStateMachine,
            };
        }

        ServerRequest request = call.Request;
        bool isAlone;
        bool isDeferred;
        lock (_calling)
        {
            int alike = request is WaitRequest ? _waits : _calls.Count - _waits;
            if (alike >= Limits.PendingRequestsMax)
            {
                return new ErrorReply(ServerErrorKind.Busy, $"{alike} requests are already waiting");
            }

            bool isHeld = request is ProposeRequest && HoldsCommands;
            isDeferred = request is QueryRequest && DefersQueries;

            // With several callers it is faster to let requests gather until the loop takes them together.
            isAlone = _handlesAnywhere && _calls.Count == _waits && !isHeld && !isDeferred;
            ulong id = call.Id = ++_lastRequestId;
            bool isTaken = !_isStopping && !_isClosedToCalls && (isHeld, isDeferred) switch
            {
                (true, _) => _inbox.TryHold(id, request, HoldMax),
                (_, true) => _inbox.TryDefer(ServerInput.Requested(id, request), HoldMax),
                _ => _inbox.TryPost(ServerInput.Requested(id, request), wakes: !isAlone),
            };
            if (!isTaken)
            {
                return Unavailable(_isStopping ? ShuttingDown : $"{Name} is not running");
            }

            _calls.Add(id, call);
            _commands += request is ProposeRequest ? 1 : 0;
            _waits += request is WaitRequest ? 1 : 0;
        }

        if (isAlone)
        {
            HandleHere();
        }
        else if (isDeferred)
        {
            ScheduleQueries();
        }

        ScheduleBatchIfDue();
        return null;
    }

    /// <summary>The reply of a server that does not run: nothing was done.</summary>
    internal static ErrorReply Unavailable(string text) =>
        new(ServerErrorKind.Refused, text) { Reason = ReasonCode.Unavailable };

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
            _calls.Remove(requestId, out Call? call);
            _commands -= call?.Request is ProposeRequest ? 1 : 0;
            _waits -= call?.Request is WaitRequest ? 1 : 0;
            return call;
        }
    }

    // Answers all remaining callers, because the server will not. A read has had no effect, but a write may have been
    // carried out, or may still be.
    private void AnswerEverybody()
    {
        List<Call> left;
        lock (_calling)
        {
            _isClosedToCalls = true;
            left = [.. _calls.Values];
            _calls.Clear();
            _commands = _waits = 0;
        }

        string reason = _failure is null ? ShuttingDown : "the server has failed";
        foreach (Call call in left)
        {
            call.Answer(call.Request.IsWrite
                ? new ErrorReply(ServerErrorKind.OutcomeUnknown, $"{reason}: the outcome is unknown")
                : Unavailable(reason));
        }
    }

    private sealed class Call(ServerHost host, ServerRequest request)
        : TaskCompletionSource<ServerReply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private CancellationTokenRegistration _cancellation;

        public ServerRequest Request { get; } = request;

        public ulong Id { get; set; }

        // The answer may come at the same time. The lock ensures that a long-lived token never keeps an answered call.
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
                if (host._calls.ContainsKey(Id))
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
