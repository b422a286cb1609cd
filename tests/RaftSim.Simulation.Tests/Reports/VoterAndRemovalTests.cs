using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>The words <c>any N voters</c> and <c>remove-dead</c>.</summary>
public sealed class VoterAndRemovalTests
{
    // Servers without a vote are never chosen, so the loss of two of three voters always stops the cluster.
    [Theory]
    [InlineData("kill")]
    [InlineData("crash")]
    public void Any_voters_are_chosen_among_the_voters(string verb)
    {
        SimScenario scenario = SimScenario.Parse(
            $"servers 6\nreplica s0 s2 s4\nfor 6s\nat 1s {verb} any 2 voters\nexpect no-leader");
        AssertEach((ulong[])[1, 2, 3], seed => Assert.Empty(scenario.Report(null, seed).Broken));
    }

    [Fact]
    public void The_operator_removes_every_dead_server()
    {
        RunReport report = SimScenario.Parse(
            "servers 5\nautopilot CleanupDeadServers=false\nfor 12s\nat 500ms remove-dead\nat 1s kill s0 s1\nat 5s remove-dead\n"
                + "at 7s expect removed s0 s1\nat 7s kill s2\nexpect voters 3").Tell(1);
        Assert.Empty(report.Broken);
        Assert.Single(report.Lines, static line => line.Text.Contains("asks to remove", StringComparison.Ordinal));
    }
}
