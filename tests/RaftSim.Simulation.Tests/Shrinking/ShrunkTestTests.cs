using RaftSim.Simulation.Shrinking;

namespace RaftSim.Simulation.Tests.Shrinking;

/// <summary>Tests the test code that shrinking writes. One such test is compiled and run with all others.</summary>
public sealed class ShrunkTestTests
{
    // The written code is exactly the file Worlds/Seed708Tests.cs, which is compiled and run here like any other test.
    [Fact]
    public void The_generated_test_compiles_and_runs()
    {
        SimScenario scenario = new()
        {
            Seed = 708,
            IsSwarm = true,
            Calm = SwarmTraits.Messages | SwarmTraits.Pace,
            Faults = FaultPlan.Of(FaultKind.Crash, FaultKind.Drop),
            Duration = Duration.Seconds(20),
        };
        Decision[] all = [.. Record(scenario).Select(entry => entry.Decision)];
        SimScenario few = scenario with
        {
            Only =
            [
                .. all.Where(decision => decision.Kind == DecisionKind.Strike).Take(3),
                .. all.Where(decision => decision.Kind == DecisionKind.Message).Take(3),
                .. all.Where(decision => decision.Kind == DecisionKind.Request).Take(3),
            ],
        };
        DecisionLog log = new();
        SimulationResult result = few.Run(decisions: log).RequireSuccess();
        Golden.Check(
            "tests/RaftSim.Simulation.Tests/Worlds/Seed708Tests.cs", new ShrunkRun(few, result, log.Entries, null).ToTest());
    }

    [Fact]
    public void Worlds_without_a_swarm_are_written_with_their_workload()
    {
        SimScenario scenario = new()
        {
            Seed = 9,
            Faults = FaultPlan.Of(FaultKind.Crash, FaultKind.Pause),
            RequestGap = Duration.Milliseconds(50),
            Only = [],
        };
        string test = new ShrunkRun(scenario, scenario.Run(), [], null).ToTest();
        const string World = "new SimWorld(9, 3).WithFaults(FaultPlan.Of(FaultKind.Crash, FaultKind.Pause))";
        Assert.Contains(World, test, StringComparison.Ordinal);
        Assert.Contains(".WithWorkload(new Workload { Gap = new Duration(50000000) })", test, StringComparison.Ordinal);
        Assert.Contains(".WithOnly([])", test, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("at 1s crash s1\nat 2s expect committed 900\n", "scenario after 2s: ")]
    [InlineData("swarm\nfor 5s\nrequire commands max <= 1ns\n", "required after ")]
    [InlineData("never no-leader for 9s\nfor 5s\n", "")]
    [InlineData("replica s2\nfor 5s\n", "")]
    public void Worlds_with_a_script_are_written_as_their_script(string lines, string failure)
    {
        SimScenario scenario = SimScenario.Parse($"seed 3\n{lines}");
        string test = new ShrunkRun(scenario, scenario.Run(), [], null).ToTest();
        string script = test.Split("\"\"\"")[1].Replace("\n            ", "\n", StringComparison.Ordinal);
        Assert.Contains($"SimScenario.Parse(\"\"\"\n            # {failure}", test, StringComparison.Ordinal);
        Assert.Equal(scenario.ToString(), SimScenario.Parse(script).ToString());
        Assert.Contains("            .Run()\n            .RequireSuccess();", test, StringComparison.Ordinal);
    }

    [Fact]
    public void Worlds_with_custom_options_are_written_with_a_placeholder()
    {
        SimScenario scenario = SimScenario.Parse("seed 708\nswarm\nfaults crash\nfor 5s\nplanned 9s\n");
        string test = new ShrunkRun(scenario, scenario.Run(), [], options => options).ToTest();
        string script = test.Split("\"\"\"")[1].Replace("\n            ", "\n", StringComparison.Ordinal);
        Assert.Equal(scenario.ToString(), SimScenario.Parse(script).ToString());
        Assert.Contains("""
                        // The run had custom options: pass the same ones that the Shrinker received.
                        .Run(adjust: TheOptionsOfTheRun)
                        .RequireSuccess();
            """, test, StringComparison.Ordinal);
        string plain = new ShrunkRun(scenario, scenario.Run(), [], null).ToTest();
        Assert.Contains(".WithPlanned(new Duration(9000000000))", plain, StringComparison.Ordinal);
        Assert.DoesNotContain("adjust", plain, StringComparison.Ordinal);
    }

    private static IReadOnlyList<DecisionEntry> Record(SimScenario scenario)
    {
        DecisionLog log = new();
        scenario.Run(decisions: log).RequireSuccess();
        return log.Entries;
    }
}
