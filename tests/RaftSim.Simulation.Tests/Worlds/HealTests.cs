using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Tests a script that heals the network while faults continue. The scheduled end of an older fault must then have no
/// effect.
/// </summary>
public sealed class HealTests
{
    [Theory]
    [InlineData(FaultKind.CutLink)]
    [InlineData(FaultKind.FlappingLink)]
    [InlineData(FaultKind.OneWay)]
    [Extended]
    public void An_older_cut_does_not_end_a_newer_one(FaultKind kind)
    {
        int cuts = 0;
        int blocked = 0;
        for (ulong seed = 1; seed <= 10; seed++)
        {
            using StringWriter trace = new();
            SortedDictionary<string, int> open = new(StringComparer.Ordinal);
            SimulationResult result = new SimWorld(seed, servers: 2) { Trace = trace }
                .WithFaults(FaultPlan.Of(kind))
                .Runner.WithScenario(new SimScenario { Seed = seed, Steps = [.. Enumerable.Range(1, 590).Select(StepAt)] })
                .Run(Duration.Seconds(60));
            Assert.Null(result.Violation);

            ScenarioStep StepAt(int step) => new(
                Duration.Milliseconds(100 * step), step % 8 == 0 ? "heal" : "look",
                stage => Look(((WorldBackend)stage).World, step));

            void Look(SimWorld world, int step)
            {
                cuts += ReadCuts(trace, open);
                blocked += AssertCutsMatch(world, open);
                if (step % 8 == 0)
                {
                    world.Heal();
                    open.Clear();
                    Assert.Equal(0, AssertCutsMatch(world, open));
                }
            }
        }

        Assert.InRange(cuts, 40, int.MaxValue);
        Assert.InRange(blocked, 40, int.MaxValue);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_fault_that_began_is_reported_to_end(bool hasFaults)
    {
        using StringWriter trace = new();
        SimWorld world = new(1, servers: 3) { Trace = trace };
        if (hasFaults)
        {
            world.FillDisk(0, isFull: true);
            world.SlowDisk(0, 2);
            world.SlowLink(0, 1, 2);
            world.CutLink(0, 1);
            world.Isolate(2);
        }

        world.SlowLink(0, 1, 1);
        world.MendLink(0, 1);
        world.Settle();

        string[] ends = ["free disk space again", "takes 1 times as long", "back to normal", "each other again", "network heals"];
        AssertEach(ends, end => Assert.Equal(hasFaults ? 1 : 0, trace.ToString().AsSpan().Count(end)));
    }

    // Reads the new network events from the trace, and returns the number of cuts.
    private static int ReadCuts(StringWriter trace, SortedDictionary<string, int> open)
    {
        int cuts = 0;
        foreach (string line in trace.ToString().Split('\n'))
        {
            string[] words = line.Split(' ');
            if (words.Length > 3 && words[1] == "network" && words[2] is "cuts" or "mends")
            {
                foreach (string link in words[3..])
                {
                    open[link] = open.GetValueOrDefault(link) + (words[2] == "cuts" ? 1 : -1);
                    cuts += words[2] == "cuts" ? 1 : 0;
                }
            }
        }

        trace.GetStringBuilder().Clear();
        return cuts;
    }

    private static int AssertCutsMatch(SimWorld world, SortedDictionary<string, int> open)
    {
        Assert.Equal(open.GetValueOrDefault("s0>s1") > 0, world.Network.IsBlocked(0, 1));
        Assert.Equal(open.GetValueOrDefault("s1>s0") > 0, world.Network.IsBlocked(1, 0));
        AssertEachIfAny(open.Values, static count => Assert.InRange(count, 0, int.MaxValue));
        return open.Values.Count(count => count > 0);
    }
}
