using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>
/// Ends all faults, and requires that the cluster recovers: one configuration on all members, each of them healthy and serving,
/// and the same state everywhere.
/// </summary>
internal sealed class ConvergenceCheck(ScheduleRun run)
{
    private readonly ClusterDriver _cluster = run.Cluster;

    /// <summary>Heals all faults, and waits for one configuration on all members, while the clients continue.</summary>
    public Task ConvergeAsync()
    {
        _cluster.Heal();
        run.ResumeAll();
        return run.RequireAsync("the servers did not converge on one configuration", HasConvergedAsync);
    }

    /// <summary>Waits for convergence, stops the clients, and compares the states.</summary>
    public async Task RunAsync()
    {
        for (int server = 0; server < _cluster.Count; server++)
        {
            await run.UpgradeAsync(server);
        }

        run.Hosted.DelayMilliseconds = 0;
        await ConvergeAsync();
        await WaitForClientsAsync();
        foreach (EventualCondition eventual in _cluster.Setup.Eventually)
        {
            await RequireAsync(eventual);
        }

        await StopServicesAsync();
        await _cluster.CheckConvergedAsync(run);
        run.End();
        await run.RequireAsync("the servers did not apply the same log", HasSameLogsAsync);
        _cluster.CompareReplicas();
    }

    // During an upgrade, servers of the new version may legitimately remain non-voters.
    private static bool HasPendingPromotion(AutopilotState health) =>
        health.Servers.Any(static one => one is { HasVotingRights: false, Server.NodeType: NodeType.Voter, Health.Healthy: true })
        && health.Servers.DistinctBy(static one => one.Server.Version, StringComparer.Ordinal).Count() == 1;

    private async Task WaitForClientsAsync()
    {
        while (!run.Operations.AreDone)
        {
            int called = run.Operations.Calls;
            await run.RequireAsync(
                "a client did not complete its operation",
                () => Task.FromResult(run.Operations.AreDone || run.Operations.Calls > called));
        }
    }

    private async Task RequireAsync(EventualCondition eventual)
    {
        await run.WaitUntilAsync(() => Evaluate(static _ => "") is null, Settling.MillisecondsOf(eventual.Limit));
        CheckFailedException.ThrowIf(Evaluate(eventual.DescribeFailure));

        string? Evaluate(Func<IStateMachine, string> describe)
        {
            string? failure = null;
            _cluster.WithStateMachines(() =>
                failure = eventual.FindFailing(run.Members.Select(_cluster.StateMachineOf)) is { } one ? describe(one) : null);
            return failure;
        }
    }

    private async Task StopServicesAsync()
    {
        Task<string?>[] stops = _cluster.StopServices();
        await run.RequireAsync(
            "the services did not stop", () => Task.FromResult(Array.TrueForAll(stops, static stop => stop.IsCompleted)));
        foreach (Task<string?> stop in stops)
        {
            CheckFailedException.ThrowIf(await stop);
        }
    }

    private async Task<bool> HasConvergedAsync()
    {
        foreach (int server in Enumerable.Range(0, _cluster.Count).Where(run.ReturnsAtHealing))
        {
            await run.StartAtAddressAsync(server);
        }

        if (_cluster.Leader is not int leader || await run.GetHealthAsync() is not { } health || HasPendingPromotion(health))
        {
            return false;
        }

        int[] members = run.Members;
        LogIndex configuration = _cluster.StateOf(leader).ConfigurationIndex;
        bool IsCurrentAndHealthy(NodeState state) =>
            state.ConfigurationIndex == configuration && health.Find(state.Id) is { Health.Healthy: true };
        if (run.ExpectedMembers.Except(members).Any() || !members.Select(_cluster.StateOf).All(IsCurrentAndHealthy))
        {
            return false;
        }

        foreach (int server in members)
        {
            if (!await run.IsServingAsync(server))
            {
                return false;
            }
        }

        return Array.TrueForAll(members, server => _cluster.StateOf(server).ConfigurationIndex == configuration);
    }

    // A request that was in flight may still be committed, so the logs must stay equal for a tick.
    private async Task<bool> HasSameLogsAsync()
    {
        int[] members = run.Members;
        if (CommonIndex(members) is not { } index)
        {
            return false;
        }

        await run.TickAsync();
        return CommonIndex(members) == index;
    }

    private LogIndex? CommonIndex(int[] members)
    {
        if (!members.All(_cluster.IsRunning))
        {
            return null;
        }

        HashSet<LogIndex> indexes =
            [.. members.Select(_cluster.StateOf).SelectMany(static state => new[] { state.LastIndex, state.Applied })];
        return indexes.Count == 1 ? indexes.Single() : null;
    }
}
