using System.Runtime.InteropServices;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that autopilot reports server health accurately: each server really sent the stats shown for it, under this leader;
/// the leader has heard from each server that it lists as alive; and all derived values follow the documented rules. Clients
/// get a state that some leader held between request and reply. Source: docs/reference/AUTOPILOT.md.
/// </summary>
internal sealed class HealthAccuracy(SettingsHistory settings, Contacts contacts) : IBuiltInChecker
{
    private readonly PerServer<StateHistory?> _histories = new(_ => null);

    // The last simulation step in which each stats report was accurate. A clone's report is keyed by the clone's address,
    // because a leader may accept it only for a server that is configured at that address.
    private readonly Lookup<(ServerId Server, ServerAddress Copy, ServerStats Stats), long> _reports = new();
    private readonly PerServer<List<(Envelope Reply, ServerStats Stats, MonoTime At)>> _received = new(_ => []);
    private readonly PerServer<LeaderTerm?> _leading = new(_ => null);
    private readonly Lookup<ulong, Validity> _states = new();
    private readonly Lookup<ServerRequest, long> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly List<ReplyObservation> _replies = [];
    private long _steps;

    /// <inheritdoc/>
    public string Name => "health-truth";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Returns whether a number is that of a clone. Default: none is.</summary>
    public Func<int, bool> IsClone { get; init; } = static _ => false;

    /// <summary>Receives each new state that passed the checks, unless the settings changed in the same step.</summary>
    public Action<ComputedState>? OnValidated { get; set; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.StatsSent += RecordStats;
        listeners.ClockJumped += OnClockJump;

        // The autopilot state may have changed even if the Raft state has not.
        listeners.SteppedWithoutChange += server => CheckLeader(server.Number, server.Status, server.Log);
    }

    /// <summary>
    /// Returns since when a leader's states have shown a server as healthy; null if the latest one does not.
    /// </summary>
    public MonoTime? HealthySince(int leader, ServerId server) =>
        _histories[leader] is { } history && history.HealthySince.TryGetValue(server, out MonoTime since) ? since : null;

    /// <summary>Returns when a leader computed its first state; null if it has none.</summary>
    public MonoTime? FirstState(int leader) => _histories[leader]?.FirstStateAt;

    /// <summary>
    /// Records the stats that a server reports about itself. For a clone of a server, also pass the clone's address.
    /// </summary>
    public void RecordStats(ServerId server, in ServerStats stats, ServerAddress clone = default) =>
        _reports[(server, clone, stats)] = _steps;

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is StatsReply received && _leading[server] is not null)
        {
            _received[server].Add((envelope, received.Stats, contacts.ViewOf(server).Now));
        }
    }

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is GetAutopilotHealthRequest)
        {
            _calls.Add(request, _steps);
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Reply is AutopilotHealthReply { State: not null })
        {
            _replies.Add(observation);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (observation.BecameLeader)
        {
            contacts.RecordLeadership(observation.Server, observation.Now.Term);
            _leading[observation.Server] = new LeaderTerm(_steps) { LastStatus = observation.SharedBefore };
        }
        else if (observation.Now.Role == RaftRole.Leader)
        {
            contacts.RecordAdmissions(observation.Server, observation.Before.Configuration, observation.Now.Configuration);
        }

        CheckLeader(observation.Server, observation.Now, observation.Log);
        if (observation.Now.Role == RaftRole.Leader)
        {
            _leading[observation.Server]!.LastStatus = observation.SharedNow;
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => EndHistory(server);

    /// <summary>
    /// Checks a leader's autopilot state after each step. The Raft status is new only if the step is observed, too.
    /// </summary>
    public void CheckLeader(int server, in RaftStatus status, ReplicaLog log)
    {
        AutopilotState? state = status.Role == RaftRole.Leader ? contacts.ViewOf(server).State : null;
        if (state is null)
        {
            EndHistory(server);
        }
        else if (ReferenceEquals(_histories[server]?.State, state))
        {
            RecordDepartures(server, status);
        }
        else
        {
            // Servers that left in an earlier step had certainly been removed when the leader computed this state.
            AutopilotState? earlier = _histories[server]?.RetainedState;
            RecordDepartures(server, status);
            CheckState(server, state, earlier, status, log);

            // A server may leave in the step of the leader's first state, after that state was computed. There was no history
            // to record this in before, so check again.
            RecordDepartures(server, status);
        }

        _steps++;
        foreach (ReplyObservation reply in _replies)
        {
            CheckReply(reply);
        }

        _replies.Clear();
    }

    /// <summary>
    /// Handles a correction of a running server's wall clock. All timestamps in its latest state must move with the
    /// clock, and nothing else may change.
    /// </summary>
    private void OnClockJump(int server, Duration correction)
    {
        if (_histories[server] is not { } history || contacts.ViewOf(server).State is not { } state)
        {
            return;
        }

        bool isConsistent = state.FirstStateTime == history.State.FirstStateTime + correction
            && state.Servers.All(one => history.State.Find(one.Server.Id) is { } old
                && one.Health == old.Health with { StableSince = old.Health.StableSince + correction });
        if (!isConsistent)
        {
            throw NewViolation(server, $"did not follow its wall clock, which jumped by {correction.Rounded()}");
        }

        history.ReplaceState(state);
        SetCurrent(history, state);
    }

    /// <summary>
    /// Accepts the timestamps in a leader's latest state, which the simulator has seeded from a scenario's initial
    /// conditions.
    /// </summary>
    public void AcceptSeededTimes(int server)
    {
        LiveServerState view = contacts.ViewOf(server);
        if (_histories[server] is not { } history || view.State is not { } state)
        {
            return;
        }

        history.FirstStateAt = view.Now + (state.FirstStateTime - view.Wall);
        foreach (AutopilotServerState one in state.Servers.Where(one => history.HealthySince.ContainsKey(one.Server.Id)))
        {
            history.HealthySince[one.Server.Id] = view.Now + (one.Health.StableSince - view.Wall);
        }

        history.ReplaceState(state);
        SetCurrent(history, state);
    }

    // Records a server's actual stats at the time it reports them, regardless of the reported values.
    private void RecordStats(SimServer server, MonoTime now)
    {
        RaftStatus status = server.Node!.Consensus!.Status;
        Duration contact = status.Role == RaftRole.Leader ? Duration.Zero : (now - status.LeaderContact) ?? new Duration(-1);
        RecordStats(
            status.Self,
            new ServerStats(contact, status.LastTerm, status.LastIndex),
            IsClone(server.Number) ? server.Options.Address : default);
    }

    private void RecordDepartures(int server, in RaftStatus status)
    {
        if (_leading[server] is not { } leading
            || leading.Status.ConfigurationIndex == status.ConfigurationIndex
            || _histories[server] is not { } history)
        {
            return;
        }

        foreach (ConfiguredServer one in leading.Status.Configuration.Servers)
        {
            // A server that only got a new address in the configuration was present all the time.
            if (!status.Configuration.TryFind(one.Id, out ConfiguredServer current)
                || (current.AddedAt != one.AddedAt && current.Address == one.Address))
            {
                history.Departed.Add(one.Id);
            }
        }
    }

    private void EndHistory(int server)
    {
        if (_histories[server] is { } history)
        {
            history.Validity.Until = _steps;
            _histories[server] = null;
        }
    }

    private void CheckState(int server, AutopilotState state, AutopilotState? earlier, in RaftStatus status, ReplicaLog log)
    {
        StateHistory? history = _histories[server];
        bool hasHistory = history is not null && history.State.FirstStateTime == state.FirstStateTime;
        if (!hasHistory)
        {
            EndHistory(server);
            history = new StateHistory(contacts.ViewOf(server).Now);
            _histories[server] = history;
        }

        // A server that left in this very step may have left before or after the state was computed.
        WallTime wall = contacts.ViewOf(server).Wall;
        AutopilotState? before = hasHistory ? earlier : null;
        if (!HealthRules.IsConsistent(state, before, wall) && !HealthRules.IsConsistent(state, history!.RetainedState, wall))
        {
            throw NewViolation(server, "is inconsistent");
        }

        HasJudged = true;
        CheckServers(server, state, status, log);
        if (history!.Stalls.Check(state, history.RetainedState, status.Commit, contacts.ViewOf(server)) is { } error)
        {
            throw NewViolation(server, error);
        }

        history.Record(state, status.Configuration, contacts.ViewOf(server).Now);
        SetCurrent(history, state);
        if (settings.AsOf(status.Commit) is { } config && ReferenceEquals(config, settings.AsOf(_leading[server]!.Status.Commit)))
        {
            OnValidated?.Invoke(new(server, state, config, status, log));
        }
    }

    // Makes this the leader's current state, and ends the validity of the previous one.
    private void SetCurrent(StateHistory history, AutopilotState state)
    {
        history.Validity.Until = _steps;
        ulong hash = Fingerprint(state);
        history.Validity = _states.TryFind(hash, out Validity validity) ? validity : new Validity();
        history.Validity.Until = long.MaxValue;
        _states[hash] = history.Validity;
    }

    private void CheckServers(int server, AutopilotState state, in RaftStatus status, ReplicaLog log)
    {
        LeaderTerm leaderTerm = _leading[server]!;

        // The state was computed at some point within the step, so either configuration may apply.
        if (!MatchesConfig(server, state, status.Configuration, status.Self)
            && !MatchesConfig(server, state, leaderTerm.Status.Configuration, status.Self))
        {
            throw NewViolation(server, "lists servers or roles that differ from the configuration");
        }

        RecordReportsWithoutStalls(server);
        foreach (AutopilotServerState one in state.Servers)
        {
            ServerStats stats = LogStatsOf(one.Stats);
            bool isAccurate = one.Server.Id == status.Self
                ? stats.LastContact == Duration.Zero && stats.LastIndex <= log.LastIndex
                    && log.TermAt(stats.LastIndex) == stats.LastTerm
                : stats == default || HasReported(one.Server, stats, leaderTerm.Since);
            if (!isAccurate)
            {
                throw NewViolation(server, $"has stats for {one.Server.Id} that it did not report to this leader: {stats}");
            }
        }

        if (!settings.Between(leaderTerm.Status.Commit, status.Commit).Any(config => HealthRules.MatchesStats(state, config)))
        {
            throw NewViolation(server, "does not follow from the reports and the settings that this leader knew");
        }
    }

    private static ServerStats LogStatsOf(in ServerStats stats) => new(stats.LastContact, stats.LastTerm, stats.LastIndex);

    // A leader subtracts its own stalls from a reported last contact. The result is as recent as that report.
    private void RecordReportsWithoutStalls(int leader)
    {
        foreach ((Envelope reply, ServerStats reported, MonoTime at) in _received[leader])
        {
            ServerStats stats = LogStatsOf(reported);
            Duration listened = (contacts.ViewOf(leader) with { Now = at }).ListenedSince(at + (stats.LastContact * -1));
            foreach (ServerAddress clone in (ReadOnlySpan<ServerAddress>)[default, reply.FromAddress])
            {
                if (_reports.TryFind((reply.From, clone, stats), out long step))
                {
                    _reports[(reply.From, clone, stats with { LastContact = listened })] = step;
                }
            }
        }

        _received[leader].Clear();
    }

    private bool HasReported(AutopilotServer server, in ServerStats stats, long since) =>
        (_reports.TryFind((server.Id, default, stats), out long at) && at >= since)
        || (_reports.TryFind((server.Id, server.Address, stats), out at) && at >= since);

    private bool MatchesConfig(int server, AutopilotState state, Configuration configuration, ServerId self)
    {
        if (state.Servers.Count != configuration.Servers.Length)
        {
            return false;
        }

        foreach (ConfiguredServer one in configuration.Servers)
        {
            RaftState role = one.Suffrage == Suffrage.Voter ? RaftState.Voter : RaftState.NonVoter;

            if (state.Find(one.Id) is not { } listed || listed.Server.Address != one.Address)
            {
                return false;
            }

            // Once the leader has accepted a move, responses count from the new address, and late ones from the old do not.
            bool isStatusAccurate = listed.Server.NodeStatus == NodeStatus.Alive
                ? contacts.IsAlive(server, self, one) || contacts.HasResponded(server, one)
                : !contacts.IsAlive(server, self, one with { Address = contacts.EffectiveAddress(server, one) });
            if (!isStatusAccurate || listed.State != (one.Id == self ? RaftState.Leader : role))
            {
                return false;
            }
        }

        // A leader that is being removed is no longer in any list (dissertation §4.2.2).
        return state.Leader == (configuration.Contains(self) ? self : default);
    }

    private void CheckReply(in ReplyObservation reply)
    {
        AutopilotState state = ((AutopilotHealthReply)reply.Reply).State!;
        if (!_states.TryFind(Fingerprint(state), out Validity validity) || validity.Until < _calls[reply.Request])
        {
            throw NewViolation(reply.Server, "was answered, but no leader had it between the request and the reply");
        }
    }

    private ViolationException NewViolation(int server, string detail) =>
        new(Name, $"an autopilot state of server {server} {detail}");

    // Hashes what clients see of the cluster and of each server.
    private static ulong Fingerprint(AutopilotState state)
    {
        ulong hash = Mix(0, state.FirstStateTime.UnixNanos, state.FailureTolerance, state.Healthy ? 1 : 0);
        hash = Mix(hash, state.Leader.Value);
        foreach (ServerId voter in state.Voters)
        {
            hash = Mix(hash, voter.Value);
        }

        foreach (AutopilotServerState one in state.Servers)
        {
            hash = Mix(Mix(hash, one.Server.Id.Value), one.Server.Address.Value);
            hash = Mix(hash, (long)one.Server.NodeStatus, (long)one.State, one.Health.Healthy ? 1 : 0);
            hash = Mix(hash, one.Stats.LastContact.Nanos, one.Health.StableSince.UnixNanos, (long)one.Server.NodeType);
            hash = Mix(Mix(hash, one.Server.Version), one.Server.Name);
            hash = one.Server.Meta.Aggregate(hash, static (sum, tag) => Mix(Mix(sum, tag.Key), tag.Value));
            hash = Prng.Hash(Prng.Hash(hash, one.Stats.LastTerm.Value), one.Stats.LastIndex.Value);
        }

        foreach ((string zone, IReadOnlyList<ServerId> servers) in ListsOf(state))
        {
            hash = servers.Aggregate(Mix(hash, zone), static (sum, server) => Mix(sum, server.Value));
        }

        hash = state.RedundancyZones.Aggregate(hash, static (sum, zone) => Mix(sum, zone.FailureTolerance, 0, 0));
        hash = Mix(hash, state.OptimisticFailureTolerance, (long?)state.Upgrade?.Status ?? 0, 0);
        return Mix(hash, state.Upgrade?.TargetVersion);
    }

    // Returns all lists of servers that a state has besides its voters, each with its zone.
    private static IEnumerable<(string Zone, IReadOnlyList<ServerId> Servers)> ListsOf(AutopilotState state)
    {
        yield return ("", state.ReadReplicas);
        foreach (RedundancyZone zone in state.RedundancyZones)
        {
            yield return (zone.Name, zone.Servers);
            yield return (zone.Name, zone.Voters);
        }

        UpgradeInfo upgrade = state.Upgrade ?? new();
        foreach (UpgradeZone zone in upgrade.Zones.Prepend(new("", upgrade.Target, upgrade.Other)))
        {
            yield return (zone.Name, zone.Target.Voters);
            yield return (zone.Name, zone.Target.NonVoters);
            yield return (zone.Name, zone.Target.ReadReplicas);
            yield return (zone.Name, zone.Other.Voters);
            yield return (zone.Name, zone.Other.NonVoters);
            yield return (zone.Name, zone.Other.ReadReplicas);
        }
    }

    private static ulong Mix(ulong hash, long first, long second, long third) =>
        unchecked(Prng.Hash(Prng.Hash(Prng.Hash(hash, (ulong)first), (ulong)second), (ulong)third));

    private static ulong Mix(ulong hash, string? text) => TraceHash.Of(MemoryMarshal.AsBytes(text.AsSpan()), hash);

    // When a server became leader, in simulation steps, and its status at the last observation.
    private sealed class LeaderTerm(long since)
    {
        public long Since { get; } = since;

        public required SharedStatus LastStatus { get; set; }

        public ref readonly RaftStatus Status => ref LastStatus.Value;
    }

    // The autopilot states of one leader, from the first to the last.
    private sealed class StateHistory(MonoTime first)
    {
        public MonoTime FirstStateAt { get; set; } = first;

        public AutopilotState State { get; private set; } = new();

        public Validity Validity { get; set; } = new();

        public StallChecker Stalls { get; } = new();

        public SortedDictionary<ServerId, MonoTime> HealthySince { get; } = [];

        // The servers that have left the configuration since that state.
        public SortedSet<ServerId> Departed { get; } = [];

        public AutopilotState RetainedState =>
            State with { Servers = [.. State.Servers.Where(one => !Departed.Contains(one.Server.Id))] };

        public void ReplaceState(AutopilotState state) => State = state;

        public void Record(AutopilotState state, Configuration configuration, MonoTime now)
        {
            State = state;
            foreach (ServerId stale in HealthySince.Keys
                .Where(id => Departed.Contains(id) || state.Find(id) is not { Health.Healthy: true }).ToArray())
            {
                HealthySince.Remove(stale);
            }

            // A server that is still absent left after the state was computed, perhaps in the same step. It stays
            // recorded, so that it counts as new if it returns.
            Departed.RemoveWhere(configuration.Contains);
            foreach (AutopilotServerState one in state.Servers.Where(one => one.Health.Healthy))
            {
                HealthySince.TryAdd(one.Server.Id, now);
            }
        }
    }

    // The last simulation step in which a leader held a state.
    private sealed class Validity
    {
        public long Until { get; set; }
    }
}
