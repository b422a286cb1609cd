using System.Globalization;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Replaces every machine of a cluster by one with a new name and address, as an autoscaler does.</summary>
/// <param name="Servers">The size of the cluster.</param>
/// <param name="MinQuorum">Autopilot's setting.</param>
/// <param name="HasPruneDelay">Whether a delay is set, which is longer than the run.</param>
/// <param name="HasPriorities">Whether newer servers have higher leader priorities.</param>
/// <param name="HasZones">Whether each machine is in a redundancy zone of its own, which its replacement shares.</param>
/// <param name="Spares">How many new servers may run before the first old one stops. With 0, the old one stops first.</param>
internal sealed record MachineReplacement(
    int Servers, int MinQuorum, bool HasPruneDelay, bool HasPriorities, bool HasZones, int Spares)
{
    // A fault test has at most nine servers, old and new.
    public static Gen<MachineReplacement> Generator { get; } =
        from servers in Gen.Elements(3, 3, 4)
        from minQuorum in Gen.Choose(0, servers)
        from hasPruneDelay in Gen.Elements(true, true, true, false)
        from hasPriorities in Gen.Elements(true, false)
        from hasZones in Gen.Elements(true, false, false, false)
        from spares in Gen.Choose(0, servers)
        select new MachineReplacement(servers, minQuorum, hasPruneDelay, hasPriorities, hasZones, spares);

    private int Tolerance => (Servers - 1) / 2;

    public void Configure(RaftServerOptions options)
    {
        int number = int.Parse(options.Name[1..], CultureInfo.InvariantCulture);
        options.PruneDelay = HasPruneDelay ? TimeSpan.FromHours(1) : TimeSpan.Zero;
        options.LeaderPriority = HasPriorities ? number : 0;
        options.RedundancyZone = HasZones ? $"z{number % Servers}" : "";
        options.InitialAutopilot =
            options.InitialAutopilot with { MinQuorum = (ulong)MinQuorum, EnableRedundancyZones = HasZones };
    }

    /// <summary>Returns a schedule that fails unless the former failure tolerance returns after each machine.</summary>
    public FaultSchedule ToSchedule()
    {
        List<FaultStep> steps = [];
        foreach (int[] batch in Enumerable.Range(0, Servers).Chunk(Math.Max(1, Spares)))
        {
            if (Spares == 0)
            {
                steps.AddRange(FaultStep.Crash(batch[0]), FaultStep.Join(), AwaitFormerTolerance());
                continue;
            }

            steps.AddRange(batch.SelectMany(_ => new[] { FaultStep.Join(), AwaitFormerTolerance() }));
            steps.AddRange(batch.SelectMany(old => new[] { FaultStep.Crash(old), AwaitFormerTolerance() }));
        }

        return new(Servers, seed: 1, steps);
    }

    private FaultStep AwaitFormerTolerance() => new("AwaitFormerTolerance()", run => run.RequireAsync(
        $"the failure tolerance did not return to {Tolerance}",
        async () => await run.GetHealthAsync() is { } health && health.FailureTolerance >= Tolerance && IsCurrent(health, run)));

    // Whether a health report reflects the latest step. With zones, a new server may remain a standby.
    private bool IsCurrent(AutopilotState health, ScheduleRun run)
    {
        ClusterDriver cluster = run.Cluster;
        HashSet<ServerId> running = [.. Enumerable.Range(0, cluster.Count).Where(cluster.IsRunning).Select(IdOf)];
        AutopilotServerState[] healthy = [.. health.Servers.Where(server => server.Health.Healthy)];
        return running.SetEquals(healthy.Select(server => server.Server.Id))
            && (HasZones || healthy.All(server => server.HasVotingRights));

        ServerId IdOf(int server) => cluster.StateOf(server).Id;
    }
}
