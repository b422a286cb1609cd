using System.Text.RegularExpressions;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the trace shows the outcome of messages, and does not change the run.</summary>
public sealed class TraceTests
{
    private static readonly FaultPlan Plan = FaultPlan.Of(
        FaultKind.Drop, FaultKind.Duplicate, FaultKind.LateCopy, FaultKind.CorruptFrame, FaultKind.ConnectionReset,
        FaultKind.Partition, FaultKind.CutLink, FaultKind.BulkStall, FaultKind.BurstLoss, FaultKind.Crash);

    [Fact]
    public void The_outcome_of_a_message_is_traced_with_its_cause()
    {
        using StringWriter trace = new();
        SimWorld world = SimWorld.Swarm(32, 3, Plan, zones: 0);
        world.Trace = trace;
        SimulationResult result = world.Run(Duration.Seconds(30)).RequireSuccess();
        Assert.Equal(SimWorld.Swarm(32, 3, Plan, zones: 0).Run(Duration.Seconds(30)).TraceHash, result.TraceHash);

        string text = trace.ToString();
        Assert.Equal(result.Faults[FaultKind.Drop], Count("is dropped at random"));
        Assert.Equal(result.Faults[FaultKind.Duplicate], Count("is duplicated"));
        Assert.Equal(result.Faults[FaultKind.LateCopy], Count("is duplicated with a long delay"));
        Assert.InRange(result.Faults[FaultKind.CorruptFrame], 1, Count("arrives corrupt: the connection ends"));
        AssertEach(
            (string[])
            [
                "is lost: the network is partitioned", "is lost: the link is cut", "is lost: the link blocks bulk traffic",
                "is lost: a burst of packet loss", "is lost: its connection has ended", "is lost: the receiver is down",
            ],
            outcome => Assert.True(Count(outcome) > 0, $"no message {outcome}"));

        long Count(string outcome) => Regex.Count(
            text, $@"^\S+ s[0-2] -> s[0-2] [A-Z][A-Za-z]+ {outcome}$", RegexOptions.Multiline);
    }
}
