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
internal sealed class TrueAnswers : IChecker
{
    // A leader also limits its pending bytes, to about this many maximum-size commands.
    private const int LongestCommandsMax = 1_000;

    private readonly SimWorld _world;
    private readonly PerServer<Voices> _voices = new(_ => new Voices());
    private readonly PerServer<Lookup<(CommandId, Term), TakenRequest>> _forwarded = new(_ => new());
    private readonly Lookup<ulong, TakenRequest> _asked = new();
    private readonly Lookup<CommandId, LogIndex> _readsSent = new();
    private readonly Lookup<RequestKind, KindRecord> _kinds = new(ReferenceEqualityComparer.Instance);
    private readonly OrderlyStops _stops;
    private readonly WaitAnswers _waits;

    // The replies of leaders that the server receives in the current step.
    private readonly List<ServerReply> _received = [];

    // The first invalid reply of the current step. It is ignored if the server fails in that step, because it then replies to
    // all clients.
    private ViolationException? _violation;

    public TrueAnswers(SimWorld world, CommitHistory history, SettingsHistory settings)
    {
        _world = world;
        _stops = new OrderlyStops(world, _voices, _asked.Contains);
        _waits = new WaitAnswers(history);
        Judges =
        [
            _stops, _waits, new SessionAnswers(world, history), new StatusAnswers(settings), new JoinAnswers(),
            new RemovalAnswers(world, history, _voices), new TransferAnswers(_voices),
        ];
        foreach (RequestKind kind in RequestKinds.All)
        {
            _kinds[kind] = new KindRecord([.. Judges.Where(judge => kind.Judges.Contains(judge.Name, StringComparer.Ordinal))]);
        }
    }

    /// <inheritdoc/>
    public string Name => "true-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>The per-kind reply checkers. The world must register them like all other checkers.</summary>
    public IReadOnlyList<IJudge> Judges { get; }

    /// <summary>Returns the cases covered so far for a request kind.</summary>
    public KindUse UseOf(RequestKind kind) => _kinds[kind].Use;

    /// <summary>Called for each input of a server, before its step.</summary>
    public void Handles(SimServer server, in ServerInput input)
    {
        MonoTime now = server.TimeAt(_world.Timeline.Now);
        switch (input.Kind)
        {
            case ServerInputKind.Received:
                Receive(server, input.Envelope, now);
                break;
            case ServerInputKind.Requested when input.Body is ServerRequest request && RequestKinds.Of(request) is { } kind:
                _asked[input.Number] = Take(new TakenRequest(_world, server, request, kind));
                break;
            case ServerInputKind.Applied:
                _waits.NoteApplied(server.Number, new LogIndex(input.Number), now);
                break;
            case ServerInputKind.StopRequested:
                _stops.Begin(server.Number, now);
                break;
        }
    }

    /// <summary>Called when a server replies to a client.</summary>
    public void Answers(ulong request, ServerReply reply)
    {
        if (_asked.TryTake(request, out TakenRequest taken))
        {
            Judge(taken, reply);
        }
    }

    /// <summary>Called after a step that the server has survived.</summary>
    public void Stepped(SimServer server)
    {
        _received.Clear();
        if (_violation is not null)
        {
            throw _violation;
        }

        _stops.Stepped(server);
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind == ServerMessageKind.ForwardReply && envelope.Message.Body is ForwardedReply answer
            && _forwarded[server].TryFind((answer.Command, answer.Term), out TakenRequest taken))
        {
            Judge(taken, answer.Reply);
        }
        else if (envelope.Message.Kind == ServerMessageKind.Forward && envelope.Message.Body is ForwardedRequest forwarded)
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
            _voices[observation.Server].Leads = (observation.Now.Term, _world.At(observation.Server).TimeAt(_world.Timeline.Now));
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        _voices[server] = new Voices();
        _forwarded[server].Clear();
        _received.Clear();
        _violation = null;
    }

    private void Receive(SimServer server, in Envelope envelope, MonoTime now)
    {
        _voices[server.Number].Hear(envelope, server.Node!, now);
        if (envelope.Message.Kind == ServerMessageKind.ForwardReply)
        {
            _received.Add(((ForwardedReply)envelope.Message.Body!).Reply);
        }
        else if (envelope.Message.Kind == ServerMessageKind.Forward && envelope.Message.Body is ForwardedRequest forwarded
            && !_forwarded[server.Number].Contains((forwarded.Command, forwarded.Term))
            && RequestKinds.Of(forwarded.Request) is { } kind)
        {
            // A request may arrive several times, and counts from the first. A read index is valid from when it was sent.
            _forwarded[server.Number][(forwarded.Command, forwarded.Term)] = Take(new(_world, server, forwarded.Request, kind)
            {
                ForwardedIn = forwarded.Term,
                Committed = _readsSent.TryFind(forwarded.Command, out LogIndex committed) ? committed : LogIndex.Zero,
            });
        }
    }

    private TakenRequest Take(TakenRequest taken)
    {
        KindRecord record = _kinds[taken.Kind];
        record.Use |= taken.Before.Role == RaftRole.Leader ? KindUse.AtLeader : KindUse.AtFollower;
        foreach (IJudge judge in record.Judges)
        {
            judge.Taken(taken);
        }

        return taken;
    }

    private void Judge(TakenRequest taken, ServerReply reply)
    {
        HasJudged = taken.IsAnswered = true;
        bool isRelayed = reply is ErrorReply { Forwarded: true } || _received.Contains(reply, ReferenceEqualityComparer.Instance);
        Require(this, taken, reply, WhyFalse(taken, reply, isRelayed));
        bool isForJudges = reply is not ErrorReply error
            || (taken.Kind.Refusals.Contains(error.Kind) && !IsMalformed(taken.Request));
        if (!isForJudges || _violation is not null)
        {
            return;
        }

        KindRecord record = _kinds[taken.Kind];
        record.Use |= reply is ErrorReply ? KindUse.Refused : KindUse.Served;
        foreach (IJudge judge in record.Judges)
        {
            Require(judge, taken, reply, isRelayed ? null : judge.Decided(taken, reply));
            Require(judge, taken, reply, taken.ForwardedIn is null ? judge.Delivered(taken, reply) : null);
        }
    }

    private void Require(IChecker judge, TakenRequest taken, ServerReply reply, string? objection)
    {
        if (objection is not null)
        {
            _violation ??= new ViolationException(judge.Name, $"server {taken.Server.Number} replied to \"{taken.Kind.Name}\" "
                + $"after {taken.Waited.Rounded()} with \"{RequestWords.Gist(reply)}\", but {objection}");
        }
    }

    private string? WhyFalse(TakenRequest taken, ServerReply reply, bool isRelayed)
    {
        if (IsMalformed(taken.Request))
        {
            return reply is ErrorReply { Kind: ServerErrorKind.Refused or ServerErrorKind.Busy, Forwarded: false }
                ? null
                : "a request outside the limits must be refused";
        }

        if (reply is not ErrorReply error)
        {
            bool isResult = reply.GetType() == taken.Kind.Result
                || (reply is ReadIndexReply && taken is { Request: QueryRequest, ForwardedIn: not null });
            return isResult ? null : $"the result must be a {taken.Kind.Result.Name}";
        }

        if (isRelayed)
        {
            bool isSaid = _received.OfType<ErrorReply>().Any(said => (said.Kind, said.Reason) == (error.Kind, error.Reason));
            return isSaid && error.Kind != ServerErrorKind.NotLeader ? null : "no leader has sent this reply for a client";
        }

        return taken.Kind.Refusals.Contains(error.Kind) || HasCause(taken, error) ? null : "that has no cause";
    }

    private bool HasCause(TakenRequest taken, ErrorReply error)
    {
        RaftStatus now = taken.Status;
        return error.Kind switch
        {
            ServerErrorKind.NoLeader => taken.IsLate,
            ServerErrorKind.NotReady => taken.IsLate && now.Role == RaftRole.Leader,
            ServerErrorKind.NotLeader => taken.ForwardedIn is { } term && (now.Role != RaftRole.Leader || now.Term != term),

            // An installed snapshot hides what was applied. After a retry, no rejection is definitive.
            ServerErrorKind.OutcomeUnknown => taken.Kind.IsWrite && (taken.IsLate || now.Term != taken.Before.Term
                || now.LogStart != taken.Before.LogStart || taken.Request is ProposeRequest { Session: not null }),

            // The limits on open sessions and waiting requests cannot be reached with fewer requests.
            ServerErrorKind.Busy => _world.Requests.Count >= Limits.SessionsMax
                || (taken.Kind.IsWrite && (taken.IsLate || HasBacklog(taken.Server, now))),
            ServerErrorKind.Refused => error.Reason == ReasonCode.CommandSkipped
                || (taken.Request is ProposeRequest or QueryRequest && _world.HasUserMachine)
                || (taken.Request is ProposeRequest one
                    && KnownCommands.Objection(_world.Versions.Validator, one.Payload) is not null)
                || (taken.Request is ProposeRequest && _world.Options.UpgradedStateMachine is not null),
            _ => false,
        };
    }

    // Entries count until they are committed, applied and on the leader's own disk.
    private static bool HasBacklog(SimServer server, in RaftStatus now)
    {
        LogIndex settled = LogIndex.Min(LogIndex.Min(now.Commit, now.Applied), now.DurableIndex);
        return now.Role == RaftRole.Leader
            && now.LastIndex - settled >= (ulong)Math.Min(server.Options.UncommittedEntriesMax, LongestCommandsMax);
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

    private sealed class KindRecord(IJudge[] judges)
    {
        public IJudge[] Judges => judges;

        public KindUse Use { get; set; }
    }
}
