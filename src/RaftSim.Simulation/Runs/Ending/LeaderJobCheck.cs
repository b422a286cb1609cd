using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>Checks, after the faults, that the leader runs its job, and that its leadership session is extended.</summary>
internal static class LeaderJobCheck
{
    private static readonly Duration _timeout = Duration.Seconds(30);
    private static readonly Duration _lowLatencyMax = Duration.Milliseconds(3);

    /// <summary>Runs the world until both have happened.</summary>
    public static void Require(World world, SimJobs jobs)
    {
        if (!world.RunUntil(() => world.Leader is int leader && jobs.FencingTokenOf(leader) is not null, _timeout))
        {
            world.Fail(LeaderJobs.InvariantName, $"no leader runs its job after {_timeout} without faults");
        }

        // On a slow network, a leadership confirmation may arrive too late without any fault.
        SimServer server = world.At(world.Leader!.Value);
        SimJobs.JobRun run = jobs.RunOf(server.Number)!;
        Term term = server.Status.Term;
        bool isFastNetwork = world.Options.Network.DelayMean <= _lowLatencyMax;
        bool hasEnded = isFastNetwork && world.RunUntil(() => !run.IsActive, server.Options.ElectionTimeout * 2);
        if (hasEnded && server.Status.Term == term && server.TimeAt(world.Timeline.Now) >= run.ExpiresAt)
        {
            world.Fail(
                LeaderJobs.InvariantName, $"the leadership session of server {server.Number} has expired without any fault");
        }
    }
}
