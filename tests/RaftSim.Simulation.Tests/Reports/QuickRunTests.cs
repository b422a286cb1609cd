using FsCheck;
using FsCheck.Fluent;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>Tests that the quick runs of what-if have the same reports as runs with all checkers.</summary>
public sealed class QuickRunTests
{
    private const string Checker = "linearizability";

    // The checkers have no effect on a run, and a cluster in which more may happen is simulated to the end.
    [Theory]
    [InlineData("at 5s crash leader\nat 6s kill follower\nat 10s restart all\nexpect committed 100")]
    [InlineData("servers 6\nzones 3\nat 1s kill leader")]
    [InlineData("at 1s add 1\nat 2s flap-link s0 s1 2s 10s\nat 3s full-disk s2\nexpect healthy")]
    [InlineData("autopilot MinQuorum=3\nat 1s stop follower")]
    [InlineData("autopilot CleanupDeadServers=false\nat 1s isolate follower")]
    [InlineData("autopilot LastContactThreshold=60ms\nat 1s transfer leader follower")]
    public void A_quick_run_has_the_same_events(string scenarioText)
    {
        for (ulong seed = 1; seed <= (ulong)Repeats.Of(1, 20); seed++)
        {
            (SimulationResult full, SimulationResult quick) = Compare($"{scenarioText}\nfor 30s", seed);
            Assert.Equal((full.Events, full.Committed), (quick.Events, quick.Committed));
        }
    }

    [Theory]
    [InlineData("servers 5\nat 10s stop any 2")]
    [InlineData("servers 5\nautopilot CleanupDeadServers=false\nat 10s stop any 2")]
    [InlineData("at 1s kill leader\nat 3s restart all\nnever healthy for 40s\nat 50s expect voters 5 within 5s\nexpect leader")]
    public void A_quick_run_skips_the_quiescent_end(string scenarioText)
    {
        for (ulong seed = 1; seed <= (ulong)Repeats.Of(1, 200); seed++)
        {
            (SimulationResult full, SimulationResult quick) = Compare(scenarioText, seed);
            Assert.InRange(quick.Events, 1, full.Events * 3 / 4);
        }
    }

    [Fact]
    public void A_quick_run_has_the_same_report_for_random_scenarios()
    {
        Gen<string> step =
            from at in Gen.Choose(0, 12_000)
            from verb in Gen.Elements(
                "stop leader", "stop any 1", "kill leader", "kill any 2", "crash any 1", "restart all", "restart all", "add 1",
                "add 2", "isolate leader", "partition s0 s1", "heal", "heal", "transfer s0 s1", "remove s0 s2", "remove s1 s1")
            select $"at {at}ms {verb}";
        Gen<string> scenarios =
            from servers in Gen.Choose(3, 5)
            from setting in Gen.Elements(
                "CleanupDeadServers=true", "CleanupDeadServers=false", "MinQuorum=3", "ServerStabilizationTime=2s")
            from steps in Gen.Choose(1, 3).SelectMany(count => step.ArrayOf(count))
            select $"servers {servers}\nautopilot {setting}\nfor 50s\n{string.Join('\n', steps)}";
        Prop.ForAll(scenarios.ToArbitrary(), Gen.Choose(1, 1_000).ToArbitrary(), AssertSame)
            .Explore(Repeats.Of(10, 1_000));

        static void AssertSame(string scenarioText, int seed) => Compare(scenarioText, (ulong)seed);
    }

    // Where correct servers can break a rule, all checkers watch every run.
    [Theory]
    [InlineData("at 1s WIPE follower")]
    [InlineData("at 1s rot follower")]
    [InlineData("at 1s copy-disk follower")]
    [InlineData("faults wipe")]
    [InlineData("swarm")]
    public void A_scenario_that_harms_data_has_all_checkers(string line) =>
        Assert.Contains(Checker, SimScenario.Parse($"{line}\nfor 2s").Report(null, 1).Result.Judged);

    private static (SimulationResult Full, SimulationResult Quick) Compare(string scenarioText, ulong seed)
    {
        SimScenario scenario = SimScenario.Parse(scenarioText);
        RunReport full = scenario.Tell(seed);
        RunReport quick = scenario.Report(null, seed);

        Assert.Contains(Checker, full.Result.Judged);
        Assert.DoesNotContain(Checker, quick.Result.Judged);
        Assert.Equal(full.Lines, quick.Lines);
        Assert.Equal(full.Events, quick.Events);
        Assert.Equal(full.HealthSamples, quick.HealthSamples);
        Assert.Equal(full.Broken, quick.Broken);
        Assert.Equal((full.Standstill, full.LostAt, full.StartedAt), (quick.Standstill, quick.LostAt, quick.StartedAt));
        Assert.Equal(new WhatIfAnswer([full]).Summary, new WhatIfAnswer([quick]).Summary);
        return (full.Result, quick.Result);
    }
}
