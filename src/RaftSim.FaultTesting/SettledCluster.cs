using RaftSim.Autopilot;

namespace RaftSim.Testing;

/// <summary>
/// A cluster without faults except for its dead servers, in which autopilot has nothing more to do. Its properties keep the
/// values of that moment. Its methods let time pass, and are valid only during the check.
/// </summary>
public sealed class SettledCluster
{
    private readonly ScheduleRun _run;

    internal SettledCluster(ScheduleRun run, int leader, AutopilotState health, AutopilotConfig autopilot)
    {
        _run = run;
        Servers = [.. Enumerable.Range(0, run.Cluster.Count).Select(server => new ServerView(run.Cluster, server, health))];
        Leader = Servers[leader];
        Voters = [.. Leader.Voters.Select(server => Servers[server])];
        NonVoters = [.. Leader.NonVoters.Select(server => Servers[server])];
        IsHealthy = health.Healthy;
        FailureTolerance = health.FailureTolerance;
        Autopilot = autopilot;
    }

    /// <summary>All servers that have ever started, by their numbers.</summary>
    public IReadOnlyList<ServerView> Servers { get; }

    /// <summary>The leader.</summary>
    public ServerView Leader { get; }

    /// <summary>The voters in the leader's configuration, dead or running.</summary>
    public IReadOnlyList<ServerView> Voters { get; }

    /// <summary>The non-voters in that configuration.</summary>
    public IReadOnlyList<ServerView> NonVoters { get; }

    /// <summary>Whether autopilot reports every member as healthy.</summary>
    public bool IsHealthy { get; }

    /// <summary>The failure tolerance that autopilot reports.</summary>
    public int FailureTolerance { get; }

    /// <summary>Autopilot's settings.</summary>
    public AutopilotConfig Autopilot { get; }

    /// <summary>Crashes servers at the same moment.</summary>
    public void Crash(params IEnumerable<ServerView> servers) =>
        Task.WhenAll(servers.Select(server => _run.CrashAsync(server.Number))).GetAwaiter().GetResult();

    /// <summary>Waits until a leader completes a write and a read. The run fails if none does.</summary>
    public void WaitUntilServing() => _run.RequireAsync("the cluster did not serve", TryServeAsync).GetAwaiter().GetResult();

    /// <summary>Makes one attempt at a write and a read, and returns whether both have completed.</summary>
    public bool IsServing() => TryServeAsync().GetAwaiter().GetResult();

    private Task<bool> TryServeAsync() => _run.IsServingAsync(_run.Resolve(FaultStep.Leader));
}
