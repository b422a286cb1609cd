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
        SimulationResult result = few.Record(log).RequireSuccess();
        Golden.Check(
            "tests/RaftSim.Simulation.Tests/Worlds/Seed708Tests.cs", new ShrunkRun(few, result, log.Entries, null).ToTest());
    }

    [Theory]
    [InlineData("at 1s crash s1\nat 2s expect committed 900\n", "scenario after 2s: ")]
    [InlineData("swarm\nfor 5s\nrequire commands max <= 1ns\n", "required after ")]
    [InlineData("never no-leader for 9s\nfor 5s\n", "")]
    [InlineData("replica s2\nfor 5s\n", "")]
    [InlineData("swarm\nfaults crash\nfor 5s\nplanned 9s\n", "")]
    [InlineData("faults crash,pause\nrequests every 50ms\nfor 5s\n", "")]
    public void A_world_is_written_as_its_scenario(string lines, string failure)
    {
        SimScenario scenario = SimScenario.Parse($"seed 3\n{lines}");
        string test = new ShrunkRun(scenario, scenario.Run(), [], null).ToTest();
        string script = test.Split("\"\"\"")[1].Replace("\n            ", "\n", StringComparison.Ordinal);
        Assert.Contains($"SimScenario.Parse(\"\"\"\n            # {failure}", test, StringComparison.Ordinal);
        Assert.Equal(scenario.ToString(), SimScenario.Parse(script).ToString());
        Assert.Contains("            .Run()\n            .RequireSuccess();", test, StringComparison.Ordinal);
    }

    [Fact]
    public void A_tab_in_a_command_stays_a_tab()
    {
        SimScenario scenario = SimScenario.Parse("at 1s propose s0 \"a\tb\"\nfor 2s\n");
        Assert.Contains("\"a\tb\"", new ShrunkRun(scenario, scenario.Run(), [], null).ToTest(), StringComparison.Ordinal);
    }

    [Fact]
    public void Quotes_in_a_scenario_do_not_end_its_literal()
    {
        SimScenario scenario = SimScenario.Parse("at 1s propose s0 a\"\"\"\"b\nfor 2s\n");
        string[] parts = new ShrunkRun(scenario, scenario.Run(), [], null).ToTest().Split(new string('"', 5));
        Assert.Equal(3, parts.Length);
        Assert.Contains("a\"\"\"\"b", parts[1], StringComparison.Ordinal);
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
    }

    private static IReadOnlyList<DecisionEntry> Record(SimScenario scenario)
    {
        DecisionLog log = new();
        scenario.Record(log).RequireSuccess();
        return log.Entries;
    }
}
