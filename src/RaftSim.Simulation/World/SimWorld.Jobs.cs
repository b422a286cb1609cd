using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// The job that runs on the leader, in worlds that have one.
public sealed partial class SimWorld
{
    /// <summary>The jobs of all servers; <see langword="null"/> without <see cref="SimOptions.LeaderJob"/>.</summary>
    internal SimJobs? Jobs { get; private set; }

    /// <summary>Lets a job wait for a tenure of its server.</summary>
    internal void WantTenure(int server, ITenureHolder holder) => Take(At(server), ServerInput.TenureWanted(holder));

    // Returns the checkers that the jobs need.
    private IChecker[] StartJobs()
    {
        if (Options.LeaderJob is not { } command)
        {
            return [];
        }

        LeaderJobs checker = new(_history);
        Jobs = new SimJobs(this, command, checker);
        return [checker];
    }
}
