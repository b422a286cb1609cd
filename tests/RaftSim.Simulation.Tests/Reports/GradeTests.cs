using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>A verdict is graded by what really happens, whatever the cluster reports.</summary>
public sealed class GradeTests
{
    [Theory]
    [InlineData(
        "leads s0;at 1s kill s1;at 5s restart s1", "Recovers fully. At the lowest point: 2 working voters, failure tolerance 0.")]
    [InlineData("at 1s heal", "Unharmed, with failure tolerance 1.")]
    [InlineData("servers 2;at 1s heal", "Unharmed, but still without failure tolerance.")]
    [InlineData("at 1s kill any 2;at 12s restart all", "Survives with an outage of up to 1")]
    [InlineData("at 1s kill follower", "Survives weakened: 2 working voters (was 3), failure tolerance 0 (was 1).")]
    [InlineData("servers 4;at 1s kill leader", "Survives weakened, and with an outage of up to ")]
    [InlineData("servers 4;waiting s3;at 1s kill any 2", "May be lost.")]
    [InlineData("just-died s0;at 1s stop s1", "Lost.")]
    public void The_worst_runs_decide(string scenario, string headline) =>
        Assert.StartsWith(headline, new Grade(Tell(scenario)).Headline, StringComparison.Ordinal);

    // A server that has left has not failed, and one that was wiped is not removed as a whole.
    [Theory]
    [InlineData("timing leave_on_terminate=true;leads s0;waiting s1 s2;at 1s stop s0", "s0 has left, but still counts")]
    [InlineData("leads s0;at 1s wipe s1;at 2s restart s1", "he old identity of s1")]
    public void Reports_do_not_mislead(string scenario, string said) => Assert.Contains(
        said, string.Join('\n', Tell(scenario)[0].Lines.Select(static line => line.Text)), StringComparison.Ordinal);

    private static RunReport[] Tell(string lines)
    {
        SimScenario scenario = SimScenario.Parse($"product nomad;for 30s;{lines}".Replace(';', '\n'));
        return [.. Enumerable.Range(1, 8).Select(seed => scenario.Tell((ulong)seed))];
    }
}
