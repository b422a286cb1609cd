using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Recording;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks every request until its reply, on the receiving server and on the leader that it is forwarded to. Checks what all
/// request kinds share: the reply type, and that an error has a valid cause. The checkers in <see cref="RequestKinds"/> check
/// the rest. A reply is checked when it is produced, because the cause of a rejection may no longer hold when the client
/// receives it.
/// </summary>
internal sealed class ReplyValidity : IBuiltInChecker
{
    // A leader also limits its pending bytes, to about this many maximum-size commands.
    private const int FullSizeCommandsMax = 1_000;

    private readonly IReadOnlyWorld _world;
    private readonly IdempotencyKeys _keys;
    private readonly PerServer<LastContactTracker> _contacts;
    private readonly PerServer<Lookup<(CommandId, Term), TrackedCall>> _forwarded = new(_ => new());
    private readonly Lookup<ulong, TrackedCall> _calls = new();
    private readonly Lookup<CommandId, LogIndex> _readsSent = new();
    private readonly Lookup<RequestKind, KindState> _kinds = new(ReferenceEqualityComparer.Instance);
    private readonly GracefulShutdown _shutdown;
    private readonly WaitReplyChecker _waits;

    // The end of each server's log after the first step in which it runs.
    private readonly PerServer<LogIndex?> _firstLogEnds = new(_ => null);

    // The replies of leaders that the server receives in the current step.
    private readonly List<ServerReply> _received = [];

    // The first invalid reply of the current step. It is ignored if the server fails in that step, because it then replies to
    // all clients.
    private ViolationException? _violation;

    public ReplyValidity(IReadOnlyWorld world, CommitHistory history, SettingsHistory settings, IdempotencyKeys keys)
    {
        _world = world;
        _keys = keys;
        _contacts = new(_ => new LastContactTracker(world.Options.Engine));
        _shutdown = new GracefulShutdown(world, _contacts, _calls.Contains);
        _waits = new WaitReplyChecker(history);
        ReplyCheckers =
        [
            _shutdown, _waits, new SessionReplyChecker(world, history), new StatusReplyChecker(settings), new JoinReplyChecker(),
            new RemovalReplyChecker(world, history, _contacts), new TransferReplyChecker(_contacts),
        ];
        foreach (RequestKind kind in RequestKinds.All)
        {
            _kinds[kind] = new KindState(
                [.. ReplyCheckers.Where(checker => kind.CheckerNames.Contains(checker.Name, StringComparer.Ordinal))]);
        }
    }

    /// <inheritdoc/>
    public string Name => "true-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>The per-kind reply checkers. They must be subscribed like all other checkers.</summary>
    public IReadOnlyList<IReplyChecker> ReplyCheckers { get; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.InputTaken += OnInput;
        listeners.EngineReceived += (server, in envelope) => Receive(server, envelope, server.TimeAt(_world.Now.Nanos));
        listeners.Replying += OnReply;
        listeners.SendAttempted += OnSendAttempt;
        listeners.Stepped += AfterStep;
    }

    /// <summary>Returns the cases covered so far for a request kind.</summary>
    public RequestCoverage CoverageOf(RequestKind kind) => _kinds[kind].Coverage;

    /// <summary>Called for each input of a server, before its step.</summary>
    public void OnInput(SimServer server, in ServerInput input)
    {
        MonoTime now = server.TimeAt(_world.Now.Nanos);
        switch (input.Kind)
        {
            case ServerInputKind.Received:
                Receive(server, input.Envelope, now);
                break;
            case ServerInputKind.Requested when input.Body is ServerRequest request && RequestKinds.Of(request) is { } kind:
                _calls[input.Id] = Track(new TrackedCall(_world, server, request, kind));
                break;
            case ServerInputKind.Applied:
                _waits.RecordApplied(server.Number, new LogIndex(input.Id), now);
                break;
            case ServerInputKind.StopRequested:
                _shutdown.Begin(server.Number, now);
                break;
        }
    }

    /// <summary>Called when a server replies to a client.</summary>
    private void OnReply(ulong request, ServerReply reply)
    {
        if (_calls.TryTake(request, out TrackedCall call))
        {
            CheckReply(call, reply);
        }
    }

    /// <summary>
    /// Checks the reply to a forwarded write even if the transport refuses it. A duplicate gets it again, when its cause is gone.
    /// </summary>
    private void OnSendAttempt(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is ForwardedReply response
            && _forwarded[server].TryFind((response.Command, response.Term), out TrackedCall call)
            && ReferenceRules.IsNonIdempotent(call.Request))
        {
            CheckReply(call, response.Reply);
        }
    }

    /// <summary>Called after a step that the server has survived.</summary>
    private void AfterStep(SimServer server)
    {
        _received.Clear();
        if (_violation is not null)
        {
            throw _violation;
        }

        _firstLogEnds[server.Number] ??= server.Node?.Consensus?.Status.LastIndex;
        _shutdown.AfterStep(server);
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is ForwardedReply response
            && _forwarded[server].TryFind((response.Command, response.Term), out TrackedCall call))
        {
            CheckReply(call, response.Reply);
        }
        else if (envelope.Message.Body is ForwardedRequest forwarded)
        {
            if (forwarded.Request is ReadIndexRequest)
            {
                _readsSent.Add(forwarded.Command, _world.Committed);
            }

            if (RequestKinds.Of(forwarded.Request) is { IsLocal: true } kind)
            {
                throw new ViolationException(Name, $"server {server} forwarded a request that needs no leader: {kind.Name}");
            }
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (observation.BecameLeader)
        {
            _contacts[observation.Server].LeaderTerm =
                (observation.Now.Term, _world.At(observation.Server).TimeAt(_world.Now.Nanos));
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        _contacts[server] = new LastContactTracker(_world.Options.Engine);
        _firstLogEnds[server] = null;
        _forwarded[server].Clear();
        _received.Clear();
        _violation = null;
    }

    private void Receive(SimServer server, in Envelope envelope, MonoTime now)
    {
        _contacts[server.Number].Record(envelope, server.Node!, now);
        if (envelope.Message.Body is ForwardedReply response)
        {
            _received.Add(response.Reply);
        }
        else if (envelope.Message.Body is ForwardedRequest forwarded
            && !_forwarded[server.Number].Contains((forwarded.Command, forwarded.Term))
            && RequestKinds.Of(forwarded.Request) is { } kind)
        {
            // A request may arrive several times, and counts from the first. A read index is valid from when it was sent.
            _forwarded[server.Number][(forwarded.Command, forwarded.Term)] = Track(new(_world, server, forwarded.Request, kind)
            {
                ForwardedIn = forwarded.Term,
                Committed = _readsSent.TryFind(forwarded.Command, out LogIndex committed) ? committed : LogIndex.Zero,
            });
        }
    }

    private TrackedCall Track(TrackedCall call)
    {
        KindState state = _kinds[call.Kind];
        state.Coverage |= call.Before.Role == RaftRole.Leader ? RequestCoverage.AtLeader : RequestCoverage.AtFollower;
        foreach (IReplyChecker checker in state.ReplyCheckers)
        {
            checker.Incoming(call);
        }

        return call;
    }

    private void CheckReply(TrackedCall call, ServerReply reply)
    {
        if (call.Reply is { } first && ReferenceRules.IsNonIdempotent(call.Request))
        {
            Require(this, call, reply, reply == first ? null : "an earlier copy of the write got another reply");
            return;
        }

        HasJudged = true;
        call.Reply = reply;
        bool isRelayed = reply is ErrorReply { Forwarded: true } || _received.Contains(reply, ReferenceEqualityComparer.Instance);
        Require(this, call, reply, FindError(call, reply, isRelayed));
        bool isKindSpecific = reply is not ErrorReply error
            || (call.Kind.Rejections.Contains(error.Kind) && !IsMalformed(call.Request));
        if (!isKindSpecific || _violation is not null)
        {
            return;
        }

        KindState state = _kinds[call.Kind];
        state.Coverage |= reply is ErrorReply ? RequestCoverage.Refused : RequestCoverage.Served;
        foreach (IReplyChecker checker in state.ReplyCheckers)
        {
            Require(checker, call, reply, isRelayed ? null : checker.CheckProduced(call, reply));
            Require(checker, call, reply, call.ForwardedIn is null ? checker.CheckDelivered(call, reply) : null);
        }
    }

    private void Require(IChecker checker, TrackedCall call, ServerReply reply, string? problem)
    {
        if (problem is not null)
        {
            _violation ??= new ViolationException(checker.Name, $"server {call.Server.Number} replied to \"{call.Kind.Name}\" "
                + $"after {call.Elapsed.Rounded()} with \"{RequestSummary.Summarize(reply)}\", but {problem}");
        }
    }

    private string? FindError(TrackedCall call, ServerReply reply, bool isRelayed)
    {
        if (IsMalformed(call.Request))
        {
            return reply is ErrorReply { Kind: ServerErrorKind.Refused or ServerErrorKind.Busy, Forwarded: false }
                ? null
                : "a request outside the limits must be refused";
        }

        if (MustWithhold(call) && reply is CommandReply or QueryReply or WatchReply)
        {
            return "it knows that a majority has another state";
        }

        if (reply is not ErrorReply error)
        {
            bool isResult = reply.GetType() == call.Kind.Result
                || (reply is ReadIndexReply && call is { Request: QueryRequest, ForwardedIn: not null });
            return isResult ? null : $"the result must be a {call.Kind.Result.Name}";
        }

        if (isRelayed)
        {
            bool wasReceived =
                _received.OfType<ErrorReply>().Any(received => (received.Kind, received.Reason) == (error.Kind, error.Reason));
            return wasReceived && error.Kind != ServerErrorKind.NotLeader ? null : "no leader has sent this reply for a client";
        }

        return call.Kind.Rejections.Contains(error.Kind) || HasCause(call, error) ? null : "that has no cause";
    }

    private bool HasCause(TrackedCall call, ErrorReply error)
    {
        RaftStatus now = call.Status;
        return error.Kind switch
        {
            ServerErrorKind.Refused when error.Reason == ReasonCode.Unavailable => MustWithhold(call),
            ServerErrorKind.OutcomeUnknown when call.Kind.IsWrite && MustWithhold(call) => true,
            ServerErrorKind.NoLeader when error.Reason == ReasonCode.Unavailable => IsReplaying(call),
            ServerErrorKind.NoLeader => call.IsExpired,
            ServerErrorKind.NotReady => call.IsExpired && now.Role == RaftRole.Leader,
            ServerErrorKind.NotLeader => call.ForwardedIn is { } term && (now.Role != RaftRole.Leader || now.Term != term),

            // An installed snapshot hides what was applied. After a retry, no rejection is definitive.
            ServerErrorKind.OutcomeUnknown => call.Kind.IsWrite && (call.IsExpired || now.Term != call.Before.Term
                || now.LogStart != call.Before.LogStart || call.Request is ProposeRequest { Session: not null }
                || MayBeOutsideAtEntry(call)),

            // The limits on open sessions and waiting requests cannot be reached with fewer requests. Only tests limit
            // their bytes.
            ServerErrorKind.Busy => _world.Requests.Count >= Limits.SessionsMax || _keys.WasFull(call.Request)
                || call.Server.Options.RequestBytesMax < long.MaxValue
                || (call.Kind.IsWrite && (call.IsExpired || HasBacklog(call.Server, now) || WaitsForSkip(call.Server, now))),

            // The first key waits for the version of every member.
            ServerErrorKind.Refused when call is { Request: ProposeRequest { Key: not null }, IsExpired: true } => true,
            ServerErrorKind.Refused => error.Reason == ReasonCode.CommandSkipped || MayMachineRefuse(call.Request),
            _ => false,
        };
    }

    // A server that undoes commands acknowledges none at which it is no member, even if it was admitted again since.
    private static bool MayBeOutsideAtEntry(TrackedCall call) =>
        call.Server.Apply is { Machine: not (IDiskStateMachine or NoStateMachine) }
        && (!call.Status.Configuration.TryFind(call.Status.Self, out ConfiguredServer self) || self.AddedAt > call.Committed);

    private bool IsReplaying(TrackedCall call) =>
        call.Request is QueryRequest { Stale: true } or GetAutopilotConfigRequest { Stale: true }
            or GetRecordsRequest { Stale: true, IsCacheComplete: false }
        && call.Status.HandedOut < (_firstLogEnds[call.Server.Number] ?? call.Status.LastIndex);

    private bool MayMachineRefuse(ServerRequest request) => request switch
    {
        QueryRequest => _world.HasUserMachine,
        ProposeRequest propose => _world.HasUserMachine
            || !CommandValidation.Accepts(_world.Validator, propose.Payload)
            || _world.Options.UpgradedStateMachine is not null,
        _ => false,
    };

    private static bool MustWithhold(TrackedCall call) =>
        call.Server.Node?.Divergence is { IsDetected: true, IsTie: false, IsVersionSkew: false }
        && call.Request is ProposeRequest or QueryRequest { Stale: false } or WatchRequest { NeedsLeader: true };

    // DotNext delivers without a limit while a skip is undecided, so its leader limits the commands instead.
    private bool WaitsForSkip(SimServer server, in RaftStatus now) =>
        !_world.Options.Engine.IsBuiltIn && server.Node!.Skips.Awaited is not null && now.Applied < now.Commit;

    // Entries count until they are committed, applied and on the leader's own disk.
    private static bool HasBacklog(SimServer server, in RaftStatus now)
    {
        LogIndex completed = LogIndex.Min(LogIndex.Min(now.Commit, now.Applied), now.DurableIndex);
        return now.Role == RaftRole.Leader
            && now.LastIndex - completed >= (ulong)Math.Min(server.Options.UncommittedEntriesMax, FullSizeCommandsMax);
    }

    private static bool IsMalformed(ServerRequest request) => request switch
    {
        ProposeRequest { Session: { } one } when one.OldestOpen == 0 || one.OldestOpen > one.Number
            || one.Number - one.OldestOpen >= Limits.SessionWindow => true,
        ProposeRequest propose => propose.Payload.Length > Limits.CommandBytesMax,
        QueryRequest query => query.Query.Length > Limits.CommandBytesMax,
        OpenSessionRequest open => open.Lifetime < Duration.Seconds(1) || open.Lifetime > Duration.Seconds(30 * 24 * 3600),
        RemoveServerRequest remove => (remove.Id ?? remove.Address)?.Length >= Limits.CommandBytesMax,
        TransferLeadershipRequest transfer => (transfer.Id ?? transfer.Address)?.Length >= Limits.CommandBytesMax,
        _ => false,
    };

    private sealed class KindState(IReplyChecker[] checkers)
    {
        public IReplyChecker[] ReplyCheckers => checkers;

        public RequestCoverage Coverage { get; set; }
    }
}
