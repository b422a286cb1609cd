using System.Runtime.CompilerServices;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// What checkers see of servers, and what they owe each other.
public sealed partial class SimWorld
{
    private Reconnections? _reconnections;
    private Announcements? _announcements;
    private Compaction? _compaction;
    private Liveness? _liveness;
    private LivenessUnderFaults? _livenessBefore;
    private bool _hasComparedStates;

    /// <summary>Knows what state machines have published; <see langword="null"/> in a world without checkers.</summary>
    internal Watches? Watches { get; private set; }

    /// <summary>Knows which states were made to differ; <see langword="null"/> in a world without checkers.</summary>
    internal Checksums? Checksums { get; private set; }

    internal void Observe(SimServer server, in AppliedEntry entry, ReadOnlyMemory<byte> result)
    {
        AppliedObservation observation = new(server.Number, server.Incarnation, entry, result);
        foreach (Listeners.Handler<AppliedObservation> check in ListenersTo(server).Applied)
        {
            check(observation);
        }
    }

    internal void Observe(SimServer server, ReadOnlyMemory<byte> query, LogIndex applied, ReadOnlyMemory<byte> result)
    {
        QueryObservation observation = new(server.Number, query, applied, result);
        foreach (Listeners.Handler<QueryObservation> check in ListenersTo(server).Queried)
        {
            check(observation);
        }
    }

    internal void Observe(SimServer server, LogIndex restored)
    {
        foreach (IChecker checker in ListenersTo(server).All)
        {
            checker.Restored(server.Number, server.Incarnation, restored);
        }
    }

    private void Observe(int from, in Envelope envelope)
    {
        foreach (Listeners.MessageHandler check in ListenersTo(At(from)).Sent)
        {
            check(from, envelope);
        }

        _injector?.Sent(from, envelope);
    }

    private void NoteContacts(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        foreach (ref readonly ServerInput input in inputs)
        {
            Replies?.Handles(server, input);
            if (input.Kind != ServerInputKind.Received)
            {
                continue;
            }

            ref readonly Envelope envelope = ref input.Envelope;
            foreach (Listeners.MessageHandler check in ListenersTo(server).Received)
            {
                check(server.Number, envelope);
            }

            if (Options.IsChecked && server.Node is { IsStarted: true } node)
            {
                _contacts.Deliver(server.Number, node, envelope, IsCopy(envelope.FromAddress));
            }
        }
    }

    // Returns false if nothing has changed since the last observation, or if the server has not started.
    private bool TryObserve(SimServer server)
    {
        if (server.Node is not { IsStarted: true, Raft: { } raft } node
            || (server.IsObserved && !raft.HasMovedSince(server.Status)))
        {
            return false;
        }

        Observe(server, node, raft);
        return true;
    }

    // Not inlined, because its large locals would then be cleared in every step.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Observe(SimServer server, ServerNode node, RaftNode raft)
    {
        KeptStatus last = server.IsObserved ? server.Kept : KeptStatus.Unknown;
        KeptStatus kept = new(raft.Status);
        ref readonly RaftStatus before = ref last.Value;
        ref readonly RaftStatus now = ref kept.Value;
        RaftChanges changes = Compare(before, now);
        LogIndex changedFrom = (changes & (RaftChanges.Appended | RaftChanges.Truncated)) == RaftChanges.None
            && before.LogStart == now.LogStart
            ? now.LastIndex.Next
            : server.Log.Follow(raft, now, _history);
        if (!server.IsObserved && server.Doom == PendingDiskLoss.Rotten && server.RottenSince < server.Incarnation)
        {
            // The server has read the whole disk and found nothing wrong.
            server.Doom = PendingDiskLoss.None;
        }

        _hash.Add(server.Log.HashAt(now.LastIndex));
        ServerObservation observation = new(
            server.Number, server.Incarnation, node.Disk, last, kept, changes, server.Log, changedFrom);
        server.IsObserved = true;
        server.Kept = kept;
        server.DiskId = node.Disk;
        if (observation.BecameLeader)
        {
            Audit(server);
        }

        TellChange(server, observation);
        foreach (Listeners.Handler<ServerObservation> check in ListenersTo(server).Observe)
        {
            check(observation);
        }

        if (!IsCopy(server.Number))
        {
            _underFaults?.Observe(observation);
            _injector?.Noticed(observation);
            EndAdopted(observation);
        }
    }

    private static RaftChanges Compare(in RaftStatus before, in RaftStatus now)
    {
        RaftChanges changes = RaftChanges.None;
        changes |= before.Role == now.Role ? RaftChanges.None : RaftChanges.Role;
        changes |= before.Term == now.Term ? RaftChanges.None : RaftChanges.Term;
        changes |= before.Commit == now.Commit ? RaftChanges.None : RaftChanges.Commit;
        changes |= before.Vote == now.Vote ? RaftChanges.None : RaftChanges.Vote;
        changes |= before.Leader == now.Leader ? RaftChanges.None : RaftChanges.Leader;
        changes |= before.ConfigurationIndex == now.ConfigurationIndex ? RaftChanges.None : RaftChanges.Configuration;
        changes |= before.LastIndex == now.LastIndex && before.LastTerm == now.LastTerm
            ? RaftChanges.None
            : RaftChanges.Appended;
        changes |= now.LastIndex < before.LastIndex ? RaftChanges.Truncated : RaftChanges.None;
        changes |= before.TransferTarget == now.TransferTarget ? RaftChanges.None : RaftChanges.Transfer;
        return changes;
    }

    // Checks the whole log, entry by entry, because observations follow only what changed at its end.
    private static void Audit(SimServer server)
    {
        LogIndex differs = server.Log.Audit(server.Node!.Raft!, server.Status);
        if (differs <= server.Status.LastIndex)
        {
            throw new ViolationException(
                "log-matching", $"server {server.Number} changed index {differs} in the middle of its log");
        }
    }

    private IChecker[] AllCheckers(LastObservedIndex shown) =>
    [
        _registry, new OneVote(IsCopy), _history, _elections, new LogMatching(), new LeaderCompleteness(_history),
        new LeaderAppendOnly(), new CommittedOnQuorum(), new ConfigurationSafety(_configurations.Decode),
        new StateMachineSafety(_history),
        new ExactlyOnce(), Order, new Checkers.Durability(_history), _linearizability, _settings,
        .. AutopilotCheckers.Of(_settings, _contacts, _health, _registry, AutopilotRoundOf, At),
        new PromisesKept(), new ReadsSeeCommits(_history), new ElectedByMajority(), new OperatorAnswers(_history, shown),
        new Refinement { IsCopy = IsCopy }, new LeasePromises(ClockOf, PromiseOf),
        new ElectionsBegin(ClockOf, TimeoutOf) { AddressOf = AddressOf },
        new CallersAnswered(ClockOf, number => At(number).Options.ElectionTimeout, IsApplying),
        new VotesOwed(ClockOf, TimeoutOf, number => _servers[number].Options.ReadLease), new CommitsOwed(ClockOf),
        new RepliesOwed(ClockOf, TimeoutOf, CouldAnswer, IsCallerForgotten),
        new LogMemory(number => At(number).Options.LogMemoryBytes, number => At(number).Node!.Raft!),
        Watches = new Watches(Order.InLog), Checksums = new Checksums(this), StatesOnDisk = new StatesOnDisk(this),
        new ReadsConfirmed(this), new LeadersResign(ClockOf, TimeoutOf), new Stores.StorageTrials(this),
        new Promptness(this), _compaction = new Compaction(this), new StoredFormat(this), new Damage.DamageDrill(this),
        _reconnections = new Reconnections(this), .. StartJobs(), .. StartJudges(), .. CheckersOfEachServer(),
        .. Options.OldRelease is { } old ? [new OldReleases(this, old.Level)] : Array.Empty<IChecker>(),
        .. Options.Checkers.Select(checker => new UserCheckerGuard(checker)), _states, _times,
    ];

    // These judge each server alone, so they also work in a world with several clusters.
    private IChecker[] CheckersOfEachServer() =>
        [new Lanes(), _announcements = new Announcements(this), new TrueEvents(number => At(number).Node!)];

    private Duration TimeoutOf(int server) => _servers[server].Options.ElectionTimeout;

    // Returns whether the disk has nothing to do, the server knows that, and no link refuses its messages. A server tries a
    // disk that was full again only after a while.
    private bool CouldAnswer(int server) =>
        _servers[server] is { HiddenImpairments: 0, InboxCount: 0, Disk: { InFlight: 0, IsFull: false } } asked
        && asked.DisturbedAt + (asked.Options.ElectionTimeout * 5).Nanos < Timeline.Now;

    // Returns whether a caller has waited too long. Requests that wait for the state machine may take longer, and the last two
    // steps of a restore wait for that of the leader. A server that is paused or slow has not handled them yet.
    private bool IsCallerForgotten(int server)
    {
        SimServer asked = _servers[server];
        long bound = (asked.Options.RequestTimeout * 2).Nanos;
        if (asked.Open.Count == 0 || asked.Open[0].AskedAt.Nanos + bound >= Timeline.Now)
        {
            return false;
        }

        SimRequest? first = asked.Open.Find(static request =>
            request.Request is not RestoreSnapshotRequest { Step.Verb: RestoreVerb.Verify or RestoreVerb.Commit });
        return first is not null && first.AskedAt.Nanos + bound < Timeline.Now
            && asked.DisturbedAt + bound < Timeline.Now && asked.Impairments == 0 && !IsApplying(server);
    }

    private SortedDictionary<string, bool> Judged()
    {
        SortedDictionary<string, bool> judged = new(StringComparer.Ordinal)
        {
            ["liveness"] = _liveness is not null,
            ["upgrade-ends"] = _liveness is { HasJudgedUpgrade: true },
            [FalseAlarms.Name] = _liveness is { HasJudgedAlarms: true },
            ["one-voter-per-zone"] = _liveness is { HasJudgedZones: true },
            ["liveness-under-faults"] = _livenessBefore is { HasJudged: true },
            ["all-follow"] = _livenessBefore is { HasJudgedFollowers: true },
            ["leaders-stay"] = _livenessBefore is { HasJudgedLeaders: true },
            ["same-state"] = _hasComparedStates,
        };
        Callers.Report(judged);
        if (Answers is not null && HasOwnCommands)
        {
            judged[SameAnswers.Name] = Answers.HasJudged;
        }

        foreach (IChecker checker in _checkers)
        {
            if (checker.HasJudged is { } hasJudged)
            {
                judged[checker.Name] = hasJudged || judged.GetValueOrDefault(checker.Name);
            }
        }

        return judged;
    }

    private Contacts NewContacts() =>
        new(number => Sight(At(number)), number => At(number).Node?.AutopilotStateAt(ClockOf(number)))
        {
            HasMoved = configured => _servers.Any(server =>
                server.DiskId == configured.Disk && !IsCopy(server.Number) && server.Options.Address != configured.Address),
        };

    private ServerSight Sight(SimServer server)
    {
        MonoTime now = server.TimeAt(Timeline.Now);
        WallTime wall = server.WallClockOrigin + new Duration(now.Nanos);
        return new ServerSight(
            now, wall, server.Incarnation, server.Options.FailureTimeout, server.Node?.AutopilotState);
    }

    private MonoTime ClockOf(int server) => At(server).TimeAt(Timeline.Now);

    private bool IsApplying(int server) => At(server).Node?.Raft?.Status is { } status && status.Applied < status.Commit;

    private Duration? PromiseOf(int server) =>
        At(server).Options is { ReadLease: true } options ? options.ElectionTimeout : null;

    // Records the actual status of a server when it reports, whatever the report itself says.
    private void NoteReport(SimServer server)
    {
        RaftStatus status = server.Node!.Raft!.Status;
        Duration contact = status.LeaderContact is { } heard ? Sight(server).Now - heard : new Duration(-1);
        contact = status.Role == RaftRole.Leader ? Duration.Zero : contact;
        _health.Reported(
            status.Self,
            new ServerStats(contact, status.LastTerm, status.LastIndex),
            IsCopy(server.Number) ? server.Options.Address : default);
    }

    /// <summary>For tests: changes every human-readable text, which must not change any result.</summary>
    internal Func<string, string>? Reword { get; set; }

    private sealed class Listener(SimWorld world, SimServer server) : IServerEvents
    {
        public void Replied(ulong requestId, ServerReply reply)
        {
            if (world.Reword is { } reword && reply is ErrorReply error)
            {
                reply = error with { Text = reword(error.Text) };
            }

            SimRequest? request = requestId < (ulong)world._requests.Count ? world._requests[(int)requestId] : null;
            if (request is null || request.Server != server.Number || request.Incarnation != server.Incarnation)
            {
                throw new ViolationException(
                    "one-answer", $"server {server.Number} answered request {requestId}, which it never received");
            }

            if (request.Reply is not null)
            {
                throw new ViolationException(
                    "one-answer", $"server {server.Number} answered request {requestId} twice: {request.Reply}, then {reply}");
            }

            reply = world.Falsify?.Invoke(request.Request, reply) ?? reply;
            world.Replies?.Answers(requestId, reply);
            request.Reply = reply;
            request.AnsweredAt = world.Now;
            server.Open.Remove(request);
            world.Callers.Hosts[server.Number].Answer(request, reply);
            world._answered++;
            world._acknowledged += reply is CommandReply ? 1 : 0;
            world._hash.Add(requestId);
            world._hash.Add(world.Options.IsChecked ? OutputDigest.Of(reply) : 0);
            if (world.Trace is not null)
            {
                world.Tell(server, $"answers request {requestId}: {reply}");
            }

            // Checkers compare replies with the log.
            ServerReply inLog = (request.Request, reply) switch
            {
                (ProposeRequest, CommandReply done) when world.Order.InLog(done.Index) is var index && index != done.Index =>
                    done with { Index = index },
                (_, QueryReply read) when world.Order.InLog(read.Index) is var index && index != read.Index =>
                    read with { Index = index },
                _ => reply,
            };
            ReplyObservation observation = new(server.Number, request.Request, inLog) { AskedAt = request.AskedAt };
            foreach (Listeners.Handler<ReplyObservation> check in world.ListenersTo(server).Replied)
            {
                check(observation);
            }
        }

        public void Raised(in ServerEvent serverEvent)
        {
            if (world.Reword is { } reword && serverEvent.Text.Length > 0)
            {
                Take(serverEvent with { Text = reword(serverEvent.Text) });
            }
            else
            {
                Take(serverEvent);
            }
        }

        private void Take(in ServerEvent serverEvent)
        {
            world._hash.Add(OutputDigest.Of(serverEvent));
            world.Record?.Raised(server.Number, serverEvent);
            world.Stage?.Teller?.Raised(serverEvent);
            if (world.Trace is not null)
            {
                world.Tell(server, $"{serverEvent.Kind}: {serverEvent.Text}");
            }

            foreach (IChecker checker in world.ListenersTo(server).All)
            {
                checker.Raised(server.Number, serverEvent);
            }

            if (serverEvent.Kind == ServerEventKind.Fatal)
            {
                server.Failure = serverEvent.Text;
            }
        }
    }
}
