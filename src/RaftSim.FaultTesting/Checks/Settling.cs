using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Heals the network and the disks while the dead servers stay dead, and waits until autopilot has had the time for every change.
/// Dead servers are restarted only if a quorum needs them.
/// </summary>
internal sealed class Settling(ScheduleRun run)
{
    private const int ElectionsMax = 10;
    private const int QuietRounds = 3;

    // A longer prune delay is taken to mean that the dead servers should stay.
    private static readonly Duration _pruneDelayMax = Duration.Seconds(10);

    private readonly ClusterDriver _cluster = run.Cluster;
    private readonly RaftServerOptions _options = run.Cluster.Setup.ApplyTo(new(), 0);
    private SettledCluster? _settled;

    private int[] Running => [.. Enumerable.Range(0, _cluster.Count).Where(_cluster.IsRunning)];

    public async Task<SettledCluster> RunAsync()
    {
        _cluster.Heal();
        run.ResumeAll();
        await run.RequireAsync("the cluster did not settle", TrySettleAsync);
        return _settled!;
    }

    public static int MillisecondsOf(Duration time) => (int)Math.Min(time.ToTimeSpan().TotalMilliseconds, int.MaxValue);

    private async Task<bool> TrySettleAsync()
    {
        await run.WaitUntilAsync(() => _cluster.Leader is not null, MillisecondsOf(_options.ElectionTimeout * ElectionsMax));
        if (_cluster.Leader is not int leader)
        {
            await new MajorityCheck(run, Running).RunAsync();
            _cluster.Heal();
            return false;
        }

        NodeState before = _cluster.StateOf(leader);
        if (await GetAccurateHealthAsync() is not { } first
            || await run.RequestAsync(leader, new GetAutopilotConfigRequest(Stale: false)) is not AutopilotConfigReply settings)
        {
            return false;
        }

        Duration rounds = (_options.AutopilotStateInterval + _options.AutopilotReconcileInterval) * QuietRounds;
        await run.WaitUntilAsync(HasChanged, MillisecondsOf(rounds + settings.Config.ServerStabilizationTime + DelayOf(first)));
        if (!await run.IsServingAsync(leader) || await GetAccurateHealthAsync() is not { } health)
        {
            return false;
        }

        _settled = new(run, leader, health, settings.Config);
        return !HasChanged();

        bool HasChanged()
        {
            NodeState now = _cluster.StateOf(leader);
            return _cluster.Leader != leader || now.Term != before.Term || now.ConfigurationIndex != before.ConfigurationIndex;
        }
    }

    // For how long autopilot may postpone a change on purpose.
    private Duration DelayOf(AutopilotState health)
    {
        Duration delay = Duration.Zero;
        Duration pruneDelay = health.Servers.Max(static one => ServerTraits.PruneDelayOf(one.Server.Meta));
        if (!health.Healthy && pruneDelay <= _pruneDelayMax)
        {
            delay += pruneDelay;
        }

        AutopilotServerState? best = health.Servers.Where(static one => one is { HasVotingRights: true, Health.Healthy: true })
            .MaxBy(static one => (ServerTraits.PriorityOf(one.Server.Meta), one.State == RaftState.Leader));
        if (best?.State != RaftState.Leader)
        {
            delay += _options.AutopilotReconcileInterval * (LeaderPreference.HoldIntervals + TransferBackoff.BackoffMax);
        }

        return delay;
    }

    // Returns null until the running servers are healthy members, and the others have failed.
    private async Task<AutopilotState?> GetAccurateHealthAsync()
    {
        if (await run.GetHealthAsync() is not { } health || run.ExpectedMembers.Intersect(Running).Except(run.Members).Any())
        {
            return null;
        }

        ServerId[] members = [.. run.Members.Select(server => _cluster.StateOf(server).Id)];
        bool areMembersHealthy = members.All(id => health.Find(id) is { Health.Healthy: true });
        bool haveOthersFailed =
            health.Servers.All(one => members.Contains(one.Server.Id) || one.Server.NodeStatus != NodeStatus.Alive);
        return areMembersHealthy && haveOthersFailed ? health : null;
    }
}
