using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// Brings RaftSim's servers into the state that a scenario describes before its clock starts: steady, with a long-established
/// leader, and at an arbitrary phase of autopilot's reconcile interval.
/// </summary>
/// <param name="stage">The cluster.</param>
internal sealed class WorldStart(WorldStage stage)
{
    // 2^64 divided by the golden ratio. Its multiples spread the phases of consecutive seeds evenly over the round.
    private const ulong GoldenStep = 0x9E3779B97F4A7C15;

    // Long enough for any setting, and short enough for arithmetic with wall times.
    private static readonly Duration _ageMax = SimWorld.DurationMax * 50;

    private readonly SimWorld _world = stage.World;
    private readonly ScenarioCluster _cluster = stage.Scenario.Cluster;

    private ServerOptions Options => _world.Servers[0].Options;

    private IEnumerable<int> Founders => Enumerable.Range(0, stage.ServerCount - _cluster.Added);

    // The timeout for conditions that may never hold.
    private Duration Patience => Duration.Seconds(60) + (stage.ElectionTimeout * 20) + (stage.HealthInterval * 2);

    private bool Leads => stage.Leader is int leader && _world.Status(leader).HasCommittedThisTerm;

    /// <summary>Runs the world up to the start of the scenario's clock.</summary>
    public void Prepare()
    {
        // If the scenario lists the non-voters explicitly, autopilot must not promote them yet.
        Hold(_cluster.ListsVotes);
        _world.RunUntil(() => Leads, Patience);
        MoveLeadership();
        bool hasDown = !_cluster.IsSnapshot && KillDown();
        if (!hasDown)
        {
            AwaitChecked(static server => server.Health.Healthy && server.Server.Version.Length > 0);
        }

        if (hasDown || (!_cluster.ListsVotes && HasPolicy()))
        {
            AwaitRest();
        }

        if (_cluster.IsSnapshot)
        {
            Hold(true);
            MoveLeadership();
            KillDown();
            AwaitChecked(server => _cluster.At(stage.NumberOf(server.Server.Id) ?? 0).IsDown
                ? server.Server.NodeStatus != NodeStatus.Alive
                : server.Health.Healthy);
        }

        ListAll();
        ulong round = (ulong)Options.AutopilotReconcileInterval.Nanos;
        _world.RunFor(new((long)Math.BigMul(unchecked(_world.Seed * GoldenStep), round, out _)));

        // Backdate autopilot's state, because a newly started autopilot promotes servers without waiting for stabilization.
        Duration age = Older(_cluster.Config.ServerStabilizationTime) + stage.HealthInterval;
        Rewrite(first => first + new Duration(-age.Nanos), (_, since) => since + new Duration(-age.Nanos));
    }

    /// <summary>Resumes autopilot at the time of the described state.</summary>
    public void Release()
    {
        Hold(false);
        if (stage.Leader is int leader && _cluster.ListsVotes)
        {
            SimServer leading = _world.At(leader);
            WallTime now = leading.WallClockOrigin + new Duration(leading.TimeAt(_world.Timeline.Now).Nanos);
            Rewrite(static first => first, (server, since) =>
                _cluster.At(server).Waiting is { } healthy ? now + new Duration(-Older(healthy).Nanos) : since);
        }
    }

    private static Duration Older(Duration age) => age < _ageMax ? age : _ageMax;

    private bool HasPolicy() => Founders.Select(_world.At).Any(server =>
        server.Options.Meta.Count > 0 || !string.Equals(server.Options.Version, Options.Version, StringComparison.Ordinal));

    private void Hold(bool isHeld)
    {
        foreach (int server in Founders.Where(_world.IsUp))
        {
            _world.Node(server).Autopilot.IsHeld = isHeld;
        }
    }

    // The voters have bootstrapped the cluster alone. From their next start on, their initial peers are all servers, as in any
    // other world.
    private void ListAll()
    {
        ListedPeer[] all =
            [.. Founders.Select(server => new ListedPeer(_world.At(server).Options.Name, stage.AddressOf(server)))];
        foreach (SimServer voter in Founders.Where(server => _cluster.ListsVotes && _cluster.At(server).Votes).Select(_world.At))
        {
            voter.Options = voter.Options with { Peers = all };
        }
    }

    private bool KillDown()
    {
        int[] down = [.. Founders.Where(server => _cluster.At(server).IsDown)];
        Array.ForEach(down, _world.Kill);
        return down.Length > 0;
    }

    private void MoveLeadership()
    {
        if (_cluster.Leader is int wanted && stage.Leader is int leader && leader != wanted)
        {
            AwaitChecked(static server => server.Health.Healthy);
            _world.Request(stage.Leader ?? leader, new TransferLeadershipRequest(null, stage.AddressOf(wanted).Value));
            _world.RunUntil(() => stage.Leader == wanted && Leads, Patience);
        }
    }

    // Waits for a health check that covers all servers and in which each satisfies the predicate.
    private void AwaitChecked(Func<AutopilotServerState, bool> isAsExpected)
    {
        AutopilotState? last = null;
        int members = Founders.Count();
        _world.RunUntil(IsChecked, Patience + Options.FailureTimeout);

        bool IsChecked() => stage.Health is { } state && !ReferenceEquals(last, last = state)
            && state.Servers.Count == members && state.Servers.All(isAsExpected);
    }

    // Waits until a whole autopilot round has changed neither the configuration nor the leader.
    private void AwaitRest()
    {
        Duration quiet = Options.AutopilotReconcileInterval + Options.FailureTimeout + (stage.HealthInterval * 2);
        Duration end = stage.Now + Patience + (quiet * 30);
        (int? Leader, Configuration? Votes) last;
        do
        {
            last = (stage.Leader, stage.Votes);
        }
        while (_world.RunUntil(() => stage.Leader != last.Leader || !ReferenceEquals(stage.Votes, last.Votes), quiet)
            && stage.Now < end);
    }

    // Rewrites the timestamps in the leader's autopilot state.
    private void Rewrite(Func<WallTime, WallTime> first, Func<int, WallTime, WallTime> since)
    {
        if (stage.Leader is not int leader || stage.Health is not { } state)
        {
            return;
        }

        _world.Node(leader).Autopilot.Driver.Assume(state with
        {
            FirstStateTime = first(state.FirstStateTime),
            Servers =
            [
                .. state.Servers.Select(one => stage.NumberOf(one.Server.Id) is int server
                    ? one with { Health = one.Health with { StableSince = since(server, one.Health.StableSince) } }
                    : one),
            ],
        });
        _world.Checkers.Find<HealthTruth>()?.Assumed(leader);
    }
}
