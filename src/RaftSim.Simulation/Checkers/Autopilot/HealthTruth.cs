using System.Runtime.InteropServices;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that autopilot reports server health accurately: each server really sent the stats shown for it, under this leader;
/// the leader has heard from each server that it lists as alive; and all derived values follow the documented rules. Clients
/// get a state that some leader held between request and reply. Source: docs/AUTOPILOT.md.
/// </summary>
internal sealed class HealthTruth(SettingsHistory settings, Contacts contacts) : IChecker
{
    private readonly PerServer<Run?> _runs = new(_ => null);

    // The last simulation step in which each stats report was accurate. A clone's report is keyed by the clone's address,
    // because a leader may accept it only for a server that is configured at that address.
    private readonly Lookup<(ServerId Server, ServerAddress Copy, ServerStats Stats), long> _reports = new();
    private readonly PerServer<Reign?> _leading = new(_ => null);
    private readonly Lookup<ulong, Held> _states = new();
    private readonly Lookup<ServerRequest, long> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly List<ReplyObservation> _answers = [];
    private long _steps;

    /// <inheritdoc/>
    public string Name => "health-truth";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Receives each new state that passed the checks, unless the settings changed in the same step.</summary>
    public Action<ShownState>? Shown { get; set; }

    /// <summary>
    /// Returns since when a leader's states have shown a server as healthy; null if the latest one does not.
    /// </summary>
    public MonoTime? HealthySince(int leader, ServerId server) =>
        _runs[leader] is { } run && run.HealthySince.TryGetValue(server, out MonoTime since) ? since : null;

    /// <summary>Returns when a leader computed its first state; null if it has none.</summary>
    public MonoTime? FirstState(int leader) => _runs[leader]?.First;

    /// <summary>
    /// Records the stats that a server reports about itself. For a clone of a server, also pass the clone's address.
    /// </summary>
    public void Reported(ServerId server, in ServerStats stats, ServerAddress copy = default) =>
        _reports[(server, copy, stats)] = _steps;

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
            _answers.Add(observation);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (observation.BecameLeader)
        {
            contacts.Leads(observation.Server, observation.Now.Term);
            _leading[observation.Server] = new Reign(_steps) { Kept = observation.KeptBefore };
        }
        else if (observation.Now.Role == RaftRole.Leader)
        {
            contacts.NoteAdmissions(observation.Server, observation.Before.Configuration, observation.Now.Configuration);
        }

        Look(observation.Server, observation.Now, observation.Log);
        if (observation.Now.Role == RaftRole.Leader)
        {
            _leading[observation.Server]!.Kept = observation.Kept;
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => End(server);

    /// <summary>
    /// Checks a leader's autopilot state after each step. The Raft status is new only if the step is observed, too.
    /// </summary>
    public void Look(int server, in RaftStatus status, ReplicaLog log)
    {
        AutopilotState? state = status.Role == RaftRole.Leader ? contacts.Look(server).State : null;
        if (state is null)
        {
            End(server);
        }
        else if (ReferenceEquals(_runs[server]?.State, state))
        {
            NoteDepartures(server, status);
        }
        else
        {
            // Servers that left in an earlier step had certainly been removed when the leader computed this state.
            AutopilotState? earlier = _runs[server]?.Remembered;
            NoteDepartures(server, status);
            CheckState(server, state, earlier, status, log);

            // A server may leave in the step of the leader's first state, after that state was computed. There was no history
            // to record this in before, so check again.
            NoteDepartures(server, status);
        }

        _steps++;
        foreach (ReplyObservation answer in _answers)
        {
            Judge(answer);
        }

        _answers.Clear();
    }

    /// <summary>
    /// Handles a correction of a running server's wall clock. All timestamps in its latest state must move with the
    /// clock, and nothing else may change.
    /// </summary>
    public void Corrected(int server, Duration correction)
    {
        if (_runs[server] is not { } run || contacts.Look(server).State is not { } state)
        {
            return;
        }

        bool isRight = state.FirstStateTime == run.State.FirstStateTime + correction
            && state.Servers.All(one => run.State.Find(one.Server.Id) is { } old
                && one.Health == old.Health with { StableSince = old.Health.StableSince + correction });
        if (!isRight)
        {
            throw Wrong(server, $"did not follow its wall clock, which jumped by {correction.Rounded()}");
        }

        run.Correct(state);
        Hold(run, state);
    }

    /// <summary>
    /// Accepts the timestamps in a leader's latest state, which the simulator has seeded from a scenario's initial
    /// conditions.
    /// </summary>
    public void Assumed(int server)
    {
        ServerSight sight = contacts.Look(server);
        if (_runs[server] is not { } run || sight.State is not { } state)
        {
            return;
        }

        run.First = sight.Now + (state.FirstStateTime - sight.Wall);
        foreach (AutopilotServerState one in state.Servers.Where(one => run.HealthySince.ContainsKey(one.Server.Id)))
        {
            run.HealthySince[one.Server.Id] = sight.Now + (one.Health.StableSince - sight.Wall);
        }

        run.Correct(state);
        Hold(run, state);
    }

    private void NoteDepartures(int server, in RaftStatus status)
    {
        if (_leading[server] is not { } leading
            || leading.Status.ConfigurationIndex == status.ConfigurationIndex
            || _runs[server] is not { } run)
        {
            return;
        }

        foreach (ConfiguredServer one in leading.Status.Configuration.Servers)
        {
            // A server that only got a new address in the configuration was present all the time.
            if (!status.Configuration.TryFind(one.Id, out ConfiguredServer still)
                || (still.AddedAt != one.AddedAt && still.Address == one.Address))
            {
                run.Departed.Add(one.Id);
            }
        }
    }

    private void End(int server)
    {
        if (_runs[server] is { } run)
        {
            run.Held.Until = _steps;
            _runs[server] = null;
        }
    }

    private void CheckState(int server, AutopilotState state, AutopilotState? earlier, in RaftStatus status, ReplicaLog log)
    {
        Run? run = _runs[server];
        bool isKnown = run is not null && run.State.FirstStateTime == state.FirstStateTime;
        if (!isKnown)
        {
            End(server);
            run = new Run(contacts.Look(server).Now);
            _runs[server] = run;
        }

        // A server that left in this very step may have left before or after the state was computed.
        WallTime wall = contacts.Look(server).Wall;
        AutopilotState? before = isKnown ? earlier : null;
        if (!HealthArithmetic.IsRight(state, before, wall) && !HealthArithmetic.IsRight(state, run!.Remembered, wall))
        {
            throw Wrong(server, "is inconsistent");
        }

        HasJudged = true;
        Require(server, state, status, log);
        if (run!.Stalls.Check(state, run.Remembered, status.Commit, contacts.Look(server)) is { } wrong)
        {
            throw Wrong(server, wrong);
        }

        run.Note(state, status.Configuration, contacts.Look(server).Now);
        Hold(run, state);
        if (settings.AsOf(status.Commit) is { } config && ReferenceEquals(config, settings.AsOf(_leading[server]!.Status.Commit)))
        {
            Shown?.Invoke(new(server, state, config, status, log));
        }
    }

    // Makes this the leader's current state, and ends the validity of the previous one.
    private void Hold(Run run, AutopilotState state)
    {
        run.Held.Until = _steps;
        ulong gist = Gist(state);
        run.Held = _states.TryFind(gist, out Held held) ? held : new Held();
        run.Held.Until = long.MaxValue;
        _states[gist] = run.Held;
    }

    private void Require(int server, AutopilotState state, in RaftStatus status, ReplicaLog log)
    {
        Reign reign = _leading[server]!;

        // The state was computed at some point within the step, so either configuration may apply.
        if (!Lists(server, state, status.Configuration, status.Self)
            && !Lists(server, state, reign.Status.Configuration, status.Self))
        {
            throw Wrong(server, "lists servers or roles that differ from the configuration");
        }

        foreach (AutopilotServerState one in state.Servers)
        {
            ServerStats stats = one.Stats with { Divergence = default, StalledFor = default };
            bool isTrue = one.Server.Id == status.Self
                ? stats.LastContact == Duration.Zero && stats.LastIndex <= log.LastIndex
                    && log.TermAt(stats.LastIndex) == stats.LastTerm
                : stats == default || HasReported(one.Server, stats, reign.Since);
            if (!isTrue)
            {
                throw Wrong(server, $"has stats for {one.Server.Id} that it did not report to this leader: {stats}");
            }
        }

        if (!settings.Between(reign.Status.Commit, status.Commit).Any(config => HealthArithmetic.Follows(state, config)))
        {
            throw Wrong(server, "does not follow from the reports and the settings that this leader knew");
        }
    }

    private bool HasReported(AutopilotServer server, in ServerStats stats, long since) =>
        (_reports.TryFind((server.Id, default, stats), out long at) && at >= since)
        || (_reports.TryFind((server.Id, server.Address, stats), out at) && at >= since);

    private bool Lists(int server, AutopilotState state, Configuration configuration, ServerId self)
    {
        if (state.Servers.Count != configuration.Servers.Length)
        {
            return false;
        }

        foreach (ConfiguredServer one in configuration.Servers)
        {
            RaftState standing = one.Suffrage == Suffrage.Voter ? RaftState.Voter : RaftState.NonVoter;
            bool isAlive = contacts.IsAlive(server, self, one);

            // A late response from an address that the server has left need not count.
            if (state.Find(one.Id) is not { } listed || listed.Server.Address != one.Address
                || (listed.Server.NodeStatus == NodeStatus.Alive
                    ? !isAlive && !contacts.HasAnswered(server, one)
                    : isAlive && (contacts.IsAliveUnheard(server, self, one) || !contacts.HasMoved(one)))
                || listed.State != (one.Id == self ? RaftState.Leader : standing))
            {
                return false;
            }
        }

        // A leader that is being removed is no longer in any list (dissertation §4.2.2).
        return state.Leader == (configuration.Contains(self) ? self : default);
    }

    private void Judge(in ReplyObservation answer)
    {
        AutopilotState state = ((AutopilotHealthReply)answer.Reply).State!;
        if (!_states.TryFind(Gist(state), out Held held) || held.Until < _calls[answer.Request])
        {
            throw Wrong(answer.Server, "was answered, but no leader had it between the request and the reply");
        }
    }

    private ViolationException Wrong(int server, string what) => new(Name, $"an autopilot state of server {server} {what}");

    // Hashes what clients see of the cluster and of each server.
    private static ulong Gist(AutopilotState state)
    {
        ulong gist = Mix(0, state.FirstStateTime.UnixNanos, state.FailureTolerance, state.Healthy ? 1 : 0);
        gist = Mix(gist, state.Leader.Value);
        foreach (ServerId voter in state.Voters)
        {
            gist = Mix(gist, voter.Value);
        }

        foreach (AutopilotServerState one in state.Servers)
        {
            gist = Mix(Mix(gist, one.Server.Id.Value), one.Server.Address.Value);
            gist = Mix(gist, (long)one.Server.NodeStatus, (long)one.State, one.Health.Healthy ? 1 : 0);
            gist = Mix(gist, one.Stats.LastContact.Nanos, one.Health.StableSince.UnixNanos, (long)one.Server.NodeType);
            gist = Mix(Mix(gist, one.Server.Version), one.Server.Name);
            gist = one.Server.Meta.Aggregate(gist, static (sum, tag) => Mix(Mix(sum, tag.Key), tag.Value));
            gist = Prng.Hash(Prng.Hash(gist, one.Stats.LastTerm.Value), one.Stats.LastIndex.Value);
        }

        foreach ((string zone, IReadOnlyList<ServerId> servers) in ListsOf(state))
        {
            gist = servers.Aggregate(Mix(gist, zone), static (sum, server) => Mix(sum, server.Value));
        }

        gist = state.RedundancyZones.Aggregate(gist, static (sum, zone) => Mix(sum, zone.FailureTolerance, 0, 0));
        gist = Mix(gist, state.OptimisticFailureTolerance, (long?)state.Upgrade?.Status ?? 0, 0);
        return Mix(gist, state.Upgrade?.TargetVersion);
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

    private static ulong Mix(ulong gist, long first, long second, long third) =>
        unchecked(Prng.Hash(Prng.Hash(Prng.Hash(gist, (ulong)first), (ulong)second), (ulong)third));

    private static ulong Mix(ulong gist, string? text) => TraceHash.Of(MemoryMarshal.AsBytes(text.AsSpan()), gist);

    // When a server became leader, in simulation steps, and its status at the last observation.
    private sealed class Reign(long since)
    {
        public long Since { get; } = since;

        public required KeptStatus Kept { get; set; }

        public ref readonly RaftStatus Status => ref Kept.Value;
    }

    // The autopilot states of one leader, from the first to the last.
    private sealed class Run(MonoTime first)
    {
        public MonoTime First { get; set; } = first;

        public AutopilotState State { get; private set; } = new();

        public Held Held { get; set; } = new();

        public StallEvidence Stalls { get; } = new();

        public SortedDictionary<ServerId, MonoTime> HealthySince { get; } = [];

        // The servers that have left the configuration since that state.
        public SortedSet<ServerId> Departed { get; } = [];

        public AutopilotState Remembered =>
            State with { Servers = [.. State.Servers.Where(one => !Departed.Contains(one.Server.Id))] };

        public void Correct(AutopilotState state) => State = state;

        public void Note(AutopilotState state, Configuration configuration, MonoTime now)
        {
            State = state;
            foreach (ServerId gone in HealthySince.Keys
                .Where(id => Departed.Contains(id) || state.Find(id) is not { Health.Healthy: true }).ToArray())
            {
                HealthySince.Remove(gone);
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
    private sealed class Held
    {
        public long Until { get; set; }
    }
}
