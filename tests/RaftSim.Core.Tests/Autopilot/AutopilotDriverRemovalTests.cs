using RaftSim.Autopilot;
using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

/// <summary>Servers that leave the Raft configuration, and the health history that autopilot keeps of them.</summary>
public sealed class AutopilotDriverRemovalTests
{
    // A server that was removed and comes back, perhaps with another disk, counts as first seen at its return,
    // even between two states. Its earlier health history was dropped with it (raft-autopilot, StableSince is set when
    // a server is first seen).
    [Fact]
    public void A_removed_server_that_returns_has_no_health_history()
    {
        DriverRig bench = new DriverRig(new Peer("s1"), new Peer("s2"), new Peer("s3")).Started();
        bench.Run(Duration.Seconds(21));
        bench.Driver.ServerRemoved(new("s3"));
        WallTime back = bench.Wall;

        bench.Run(Duration.Seconds(3));

        AutopilotState state = bench.Driver.State!;
        Assert.True(state.Find(new("s3"))!.Health.StableSince >= back);
        Assert.True(state.Find(new("s2"))!.Health.StableSince < back);
        bench.Run(Duration.Seconds(4));
        Assert.Equal(state.Find(new("s3"))!.Health, bench.Driver.State!.Find(new("s3"))!.Health);
    }

    // A server that is added again after its failure was shown is a new one. It is not removed before a state has shown
    // that it is dead, too.
    [Fact]
    public void A_server_that_was_added_again_is_not_removed_for_an_earlier_failure()
    {
        DriverRig bench = new DriverRig(new Peer("s1"), new Peer("s2"), new Peer("s3"), new Peer("s4")).Started();
        bench["s4"].Status = NodeStatus.Failed;
        bench.Run(Duration.Seconds(3));
        bench.Driver.ServerRemoved(new("s4"));
        bench["s4"].Suffrage = RaftSuffrage.NonVoter;
        bench.Driver.RequestPrune(bench.Now);
        bench.Run(Duration.Zero);

        Assert.Empty(bench.Actions);
        Assert.Contains("kept s4: no health check has confirmed yet that it is dead", bench.Events);
    }
}
