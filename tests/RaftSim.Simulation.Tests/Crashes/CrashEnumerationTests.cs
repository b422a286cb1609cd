using RaftSim.Simulation.Crashes;
using Xunit.Abstractions;

namespace RaftSim.Simulation.Tests.Crashes;

/// <summary>Runs every scenario with a crash at every operation of every disk, and with every kind of loss.</summary>
public sealed class CrashEnumerationTests(ITestOutputHelper output)
{
    // Without the full counts, every eleventh point runs. Few operations have eleven points, so the kinds take turns.
    private const int Stride = 11;

    private static IEnumerable<Scenario> All => [.. LogScenarios.All, .. SnapshotScenarios.All, .. ClusterScenarios.All];

    public static TheoryData<string> Names => [.. All.Select(scenario => scenario.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    [Extended]
    public void A_server_may_crash_at_any_operation_of_its_disk(string name)
    {
        CrashEnumeration enumeration = All.Single(scenario => scenario.Name == name).Enumerate();
        Assert.NotEmpty(enumeration.Points);
        output.WriteLine($"{enumeration.Points.Count} points");
        CrashFailure? failure = Repeats.AreFull
            ? enumeration.Run()
            : enumeration.Points.Where((_, i) => i % Stride == 0).Select(enumeration.Run).FirstOrDefault(one => one is not null);
        Assert.True(failure is null, $"{name}: {failure}");
    }

    // An enumeration can find a failure. If syncs lie, it reaches a point at which acknowledged data is lost, and
    // reports the violated invariant and the point. That point alone fails in the same way, and without the lies it passes.
    [Fact]
    public void Lying_syncs_are_found_and_the_crash_point_is_reported()
    {
        Scenario scenario = LogScenarios.All.Single(one => one.Name == "commands one after the other");
        CrashEnumeration enumeration = scenario.Enumerate(spoil: world =>
        {
            foreach (SimServer server in world.Servers)
            {
                server.Disk.FailNext(SimDiskFault.SyncLie);
            }
        });
        CrashFailure failure = Assert.IsType<CrashFailure>(enumeration.Run());
        Assert.IsType<SimulationFailedException>(failure.Cause);
        Assert.Contains("promises-kept", failure.ToString(), StringComparison.Ordinal);
        Assert.Contains($"Run({failure.Point})", failure.ToString(), StringComparison.Ordinal);
        Assert.Equal(failure.ToString(), enumeration.Run(failure.Point)!.ToString());
        Assert.Null(scenario.Enumerate().Run(failure.Point));
    }

    [Fact]
    public void An_exception_in_the_script_fails_its_crash_point()
    {
        CrashEnumeration enumeration = new(
            () => new SimWorld(seed: 1, servers: 1),
            world => Assert.True(world.RunUntil(() => world.Leader == 0, Duration.Seconds(10)) && !HasRestarted(world)));
        int done = 0;
        CrashFailure failure = Assert.IsType<CrashFailure>(enumeration.Run((count, of) =>
        {
            done = count;
            Assert.Equal(enumeration.Points.Count, of);
        }));
        Assert.Equal(enumeration.Points[done], failure.Point);
        Assert.IsNotType<SimulationFailedException>(failure.Cause);

        static bool HasRestarted(SimWorld world) => world.Faults[FaultKind.CrashAtIo] > 0;
    }

    // A crash point that is never reached is reported, and so is one that is already over, because neither tests anything.
    [Fact]
    public void A_point_that_is_never_reached_is_a_failure()
    {
        CrashEnumeration enumeration = LogScenarios.All.First().Enumerate();
        CrashPoint beyond = new(0, 1_000, CrashMoment.Before, SimDiskCrash.LoseAll);
        Assert.Contains("did not reach the operation", enumeration.Run(beyond)!.ToString(), StringComparison.Ordinal);

        SimWorld world = new(seed: 1, servers: 1);
        world.RunFor(Duration.Seconds(5));
        CrashPoint over = new(0, world.Parts.Disks.DiskOperations(0), CrashMoment.Before, SimDiskCrash.LoseAll);
        Assert.Throws<ArgumentException>(() => world.Parts.Disks.CrashAt(over, Duration.Seconds(1)));
    }
}
