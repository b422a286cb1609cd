using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// Brings RaftSim's servers into the state that a scenario describes before its clock starts: steady, with a long-established
/// leader, and at an arbitrary phase of autopilot's reconcile interval.
/// </summary>
/// <param name="backend">The cluster.</param>
internal sealed class WorldWarmUp(WorldBackend backend)
{
    // 2^64 divided by the golden ratio. Its multiples spread the phases of consecutive seeds evenly over the round.
    private const ulong GoldenStep = 0x9E3779B97F4A7C15;

    // Long enough for any setting, and short enough for arithmetic with wall times.
    private static readonly Duration _ageMax = SimWorld.DurationMax * 50;

    private readonly SimWorld _world = backend.World;
    private readonly ScenarioCluster _cluster = backend.Scenario.Cluster;

    private ServerOptions Options => _world.Parts.Servers[0].Options;

    private IEnumerable<int> InitialServers => Enumerable.Range(0, backend.ServerCount - _cluster.Added);

    // The timeout for conditions that may never hold.
    private Duration WaitTimeout => Duration.Seconds(60) + (backend.ElectionTimeout * 20) + (backend.HealthInterval * 2);

    private bool HasReadyLeader => backend.Leader is int leader && _world.Status(leader).HasCommittedThisTerm;

    /// <summary>Runs the world up to the start of the scenario's clock.</summary>
    public void Prepare()
    {
        // If the scenario lists the non-voters explicitly, autopilot must not promote them yet.
        SuspendAutopilot(_cluster.ListsNonVoters);
        _world.RunUntil(() => HasReadyLeader, WaitTimeout);
        MoveLeadership(_cluster.Leader);
        bool hasDown = !_cluster.HasInitialState && KillDownServers();
        if (!hasDown)
        {
            AwaitHealthCheck(static server => server.Health.Healthy && server.Server.Version.Length > 0);
        }

        if (hasDown || (!_cluster.ListsNonVoters && HasPolicy()))
        {
            AwaitSteadyState();
        }

        AwaitPreferredLeader();
        if (_cluster.HasInitialState)
        {
            SuspendAutopilot(true);
            MoveLeadership(_cluster.Leader);
            KillDownServers();
            AwaitHealthCheck(server => _cluster.At(backend.NumberOf(server.Server.Id) ?? 0).IsDown
                ? server.Server.NodeStatus != NodeStatus.Alive
                : server.Health.Healthy);
        }

        AssignAllPeers();
        ulong round = (ulong)Options.AutopilotReconcileInterval.Nanos;
        ulong phase = Math.BigMul(unchecked(_world.Seed * GoldenStep), round, out _);
        _world.RunFor(new Duration((long)phase));

        // Backdate autopilot's state, because a newly started autopilot promotes servers without waiting for stabilization.
        Duration age = ClampAge(_cluster.Config.ServerStabilizationTime) + backend.HealthInterval;
        RewriteTimestamps(first => first + new Duration(-age.Nanos), (_, since) => since + new Duration(-age.Nanos));
    }

    /// <summary>Resumes autopilot at the time of the described state.</summary>
    public void ResumeAutopilot()
    {
        SuspendAutopilot(false);
        foreach (int server in InitialServers.Where(_world.IsUp))
        {
            _world.Parts.Node(server).Preference.ForgetTransfers();
        }

        if (backend.Leader is int leader && _cluster.ListsNonVoters)
        {
            SimServer leading = _world.Parts.At(leader);
            WallTime now = leading.WallClockOrigin + new Duration(leading.TimeAt(_world.Parts.Timeline.Now).Nanos);
            RewriteTimestamps(static first => first, (server, since) =>
                _cluster.At(server).NonVoterHealthyFor is { } healthy ? now + new Duration(-ClampAge(healthy).Nanos) : since);
        }
    }

    private static Duration ClampAge(Duration age) => age < _ageMax ? age : _ageMax;

    private bool HasPolicy() => InitialServers.Select(_world.Parts.At).Any(server =>
        server.Options.Meta.Count > 0 || !string.Equals(server.Options.Version, Options.Version, StringComparison.Ordinal));

    private void SuspendAutopilot(bool isSuspended)
    {
        foreach (int server in InitialServers.Where(_world.IsUp))
        {
            _world.Parts.Node(server).Autopilot.IsPaused = isSuspended;
        }
    }

    // The voters have bootstrapped the cluster alone. From their next start on, their initial peers are all servers, as in any
    // other world.
    private void AssignAllPeers()
    {
        ListedPeer[] all =
            [.. InitialServers.Select(server => new ListedPeer(_world.Parts.At(server).Options.Name, backend.AddressOf(server)))];
        foreach (SimServer voter in InitialServers.Where(server => _cluster.ListsNonVoters && _cluster.At(server).IsVoter)
            .Select(_world.Parts.At))
        {
            voter.Options = voter.Options with { Peers = all };
        }
    }

    private bool KillDownServers()
    {
        int[] down = [.. InitialServers.Where(server => _cluster.At(server).IsDown)];
        Array.ForEach(down, _world.Kill);
        return down.Length > 0;
    }

    private void MoveLeadership(int? target)
    {
        if (target is int wanted && backend.Leader is int leader && leader != wanted)
        {
            AwaitHealthCheck(static server => server.Health.Healthy);
            _world.Request(backend.Leader ?? leader, new TransferLeadershipRequest(null, backend.AddressOf(wanted).Value));
            _world.RunUntil(() => backend.Leader == wanted && HasReadyLeader, WaitTimeout);
        }
    }

    // Leadership would get there by itself, but only after the stabilization time, which may be long.
    private void AwaitPreferredLeader()
    {
        if (_cluster.Leader is not null || backend.Leader is not int leader)
        {
            return;
        }

        Configuration config = _world.Status(leader).Configuration;
        IEnumerable<int> candidates = InitialServers.Where(
            server => _world.IsUp(server) && !_cluster.At(server).IsDown && config.IsVoter(_world.Status(server).Self));
        int best = candidates.Prepend(leader).MaxBy(server => _cluster.At(server).LeaderPriority);
        if (best != leader)
        {
            MoveLeadership(best);
            AwaitSteadyState();
        }
    }

    // Waits for a health check that covers all servers and in which each satisfies the predicate.
    private void AwaitHealthCheck(Func<AutopilotServerState, bool> isAsExpected)
    {
        AutopilotState? last = null;
        int members = InitialServers.Count();
        _world.RunUntil(IsChecked, WaitTimeout + Options.FailureTimeout);

        bool IsChecked()
        {
            if (backend.Health is not { } state || ReferenceEquals(last, state))
            {
                return false;
            }

            last = state;
            return state.Servers.Count == members && state.Servers.All(isAsExpected);
        }
    }

    // Waits until a whole autopilot round has changed neither the configuration nor the leader.
    private void AwaitSteadyState()
    {
        Duration window = Options.AutopilotReconcileInterval + Options.FailureTimeout + (backend.HealthInterval * 2);
        Duration end = backend.Now + WaitTimeout + (window * 30);
        bool hasChanged;
        do
        {
            int? leader = backend.Leader;
            Configuration? config = backend.RaftConfig;
            hasChanged = _world.RunUntil(() => backend.Leader != leader || !ReferenceEquals(backend.RaftConfig, config), window);
        }
        while (hasChanged && backend.Now < end);
    }

    // Rewrites the timestamps in the leader's autopilot state.
    private void RewriteTimestamps(Func<WallTime, WallTime> first, Func<int, WallTime, WallTime> since)
    {
        if (backend.Leader is not int leader || backend.Health is not { } state)
        {
            return;
        }

        _world.Parts.Node(leader).Autopilot.Driver.SetState(state with
        {
            FirstStateTime = first(state.FirstStateTime),
            Servers =
            [
                .. state.Servers.Select(one => backend.NumberOf(one.Server.Id) is int server
                    ? one with { Health = one.Health with { StableSince = since(server, one.Health.StableSince) } }
                    : one),
            ],
        });
        _world.Checkers.Find<HealthAccuracy>()?.AcceptSeededTimes(leader);
    }
}
