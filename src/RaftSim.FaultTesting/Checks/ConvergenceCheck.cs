using System.Buffers;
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
        await ConvergeAsync();
        await _cluster.CheckConvergedAsync(run);
        run.Clients.Stop();
        await run.RequireAsync("the servers did not apply the same log", HasSameStatesAsync);
    }

    // During an upgrade, servers of the new version may legitimately remain non-voters.
    private static bool HasPendingPromotion(AutopilotState health) =>
        health.Servers.Any(static one => one is { HasVotingRights: false, Server.NodeType: NodeType.Voter, Health.Healthy: true })
        && health.Servers.DistinctBy(static one => one.Server.Version, StringComparer.Ordinal).Count() == 1;

    private static string ResultOf(IStateMachine machine, ReadOnlyMemory<byte> query)
    {
        ArrayBufferWriter<byte> result = new();
        try
        {
            (machine.BeginQuery(query) ?? (writer => machine.Query(query, writer)))(result);
            return Convert.ToHexString(result.WrittenSpan);
        }
        catch (Exception exception)
        {
            return exception.Message;
        }
    }

    private async Task<bool> HasConvergedAsync()
    {
        for (int server = 0; server < _cluster.Count; server++)
        {
            await run.StartAsync(server);
        }

        if (_cluster.Leader is not int leader || await run.GetHealthAsync() is not { } health || HasPendingPromotion(health))
        {
            return false;
        }

        int[] members = run.Members;
        LogIndex configuration = _cluster.StateOf(leader).ConfigurationIndex;
        if (run.ExpectedMembers.Except(members).Any() || !members.Select(_cluster.StateOf)
            .All(state => state.ConfigurationIndex == configuration && health.Find(state.Id) is { Health.Healthy: true }))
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

    // A request that was in flight may still be committed. The comparison counts only if no log has grown meanwhile.
    private async Task<bool> HasSameStatesAsync()
    {
        int[] members = run.Members;
        if (CommonIndex(members) is not { } index)
        {
            return false;
        }

        string? difference = null;
        _cluster.WithStateMachines(() => difference = FindDifference(members));
        await run.TickAsync();
        bool isStable = CommonIndex(members) == index;
        CheckFailedException.ThrowIf(isStable ? difference : null);
        return isStable;
    }

    private LogIndex? CommonIndex(int[] members) =>
        members.All(_cluster.IsRunning) && members.Select(_cluster.StateOf)
            .SelectMany(static state => (LogIndex[])[state.LastIndex, state.Applied]).Distinct().ToArray() is [var only]
            ? only
            : null;

    private string? FindDifference(int[] members)
    {
        const string Cause =
            "after the same log: the state machine is not deterministic, or its snapshot lacks a part of the state";
        IStateMachine first = _cluster.StateMachineOf(members[0]);
        foreach (int server in members[1..])
        {
            IStateMachine other = _cluster.StateMachineOf(server);
            if (run.History.Requests.FirstOrDefault(request => request.IsQuery && !string.Equals(
                ResultOf(first, request.Payload), ResultOf(other, request.Payload), StringComparison.Ordinal)) is { } query)
            {
                return $"s{members[0]} and s{server} have different results for the query "
                    + $"{ByteFormatter.Of(query.Payload.Span)} {Cause}";
            }

            if (first.GetStateChecksum() is { } checksum && checksum != (other.GetStateChecksum() ?? checksum))
            {
                return $"s{members[0]} and s{server} have different checksums {Cause}";
            }
        }

        return null;
    }
}
