using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests;

/// <summary>
/// The barrier after which a test may inspect servers. All running servers then have the same leader and committed configuration,
/// the same index is durable and applied on each, no snapshot is pending, and autopilot reports each as healthy.
/// </summary>
internal static class ClusterBarrier
{
    private const string Stable = "stable";

    /// <summary>Waits for the servers that are not stopped, paused or cut off. Returns the leader and the others.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="voters">How many voters the configuration must have. By default, each running server must be one.</param>
    public static async Task<(LocalServer Leader, LocalServer[] Others)> StabilizeAsync(
        this LocalCluster cluster, int? voters = null)
    {
        LocalServer[] running = [.. cluster.Servers.Where(static server => server.State == LocalServerState.Running)];
        ServerHost host = await running.Select(static server => server.Host!).StabilizeAsync(voters);
        LocalServer leader = running.Single(server => server.Host == host);
        return (leader, [.. running.Where(server => server != leader)]);
    }

    /// <summary>Waits for these servers, and returns their leader.</summary>
    /// <param name="servers">The running servers of one cluster.</param>
    /// <param name="voters">How many voters the configuration must have. By default, each of these servers must be one.</param>
    public static async Task<ServerHost> StabilizeAsync(this IEnumerable<ServerHost> servers, int? voters = null)
    {
        ServerHost[] running = [.. servers];
        ServerHost? leader = null;
        await Wait.UntilAsync(CheckAsync, static verdict => verdict is Stable, "a stable cluster");
        return leader!;

        async Task<string> CheckAsync()
        {
            leader = running.Where(static one => one.Status.Role == RaftRole.Leader).MaxBy(static one => one.Status.Term);
            if (leader is null)
            {
                return "no server leads";
            }

            return await FindUnhealthyAsync(leader, running) ?? await FindLaggingAsync(leader, running, voters) ?? Stable;
        }
    }

    private static async Task<string?> FindUnhealthyAsync(ServerHost leader, ServerHost[] running)
    {
        ServerReply reply = await leader.RequestAsync(new GetAutopilotHealthRequest());
        if (reply is not AutopilotHealthReply { State: { } state })
        {
            return $"autopilot has no state: {reply}";
        }

        // Autopilot's state may be older than the configuration.
        Configuration configuration = leader.Status.Configuration;
        ServerHost? unhealthy = Array.Find(running, server => !IsReported(server.Status.Id));
        return unhealthy is null ? null : $"autopilot does not report {unhealthy.Name} as healthy, with its suffrage";

        bool IsReported(ServerId id) =>
            state.Find(id) is { Health.Healthy: true } reported && reported.HasVotingRights == configuration.IsVoter(id);
    }

    private static async Task<string?> FindLaggingAsync(ServerHost leader, ServerHost[] running, int? voters)
    {
        ServerStatus expected = leader.Status;
        bool hasVoters = voters is null
            ? running.All(server => expected.Configuration.IsVoter(server.Status.Id))
            : expected.Configuration.VoterCount == voters;
        if (!hasVoters)
        {
            return $"the configuration has {expected.Configuration.VoterCount} voters";
        }

        foreach (ServerHost server in running)
        {
            if (await server.RequestAsync(new GetAgentRequest()) is not AgentReply { Status: var status })
            {
                return $"{server.Name} does not respond";
            }

            bool hasLeader = status.Leader == expected.Id && status.Term == expected.Term;
            if (!hasLeader || status.ConfigurationIndex != expected.ConfigurationIndex)
            {
                return $"{server.Name} has another leader or configuration than {leader.Name}";
            }

            LogIndex[] indexes = [status.LastIndex, status.DurableIndex, status.Applied];
            if (indexes.Any(index => index != expected.LastIndex))
            {
                return $"{server.Name} is not at {expected.LastIndex}: last, durable, applied = {string.Join(", ", indexes)}";
            }

            if (server.Status.HasPendingSnapshot)
            {
                return $"{server.Name} has a pending snapshot";
            }
        }

        return null;
    }
}
