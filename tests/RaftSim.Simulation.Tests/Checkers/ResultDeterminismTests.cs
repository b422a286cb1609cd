using RaftSim.Server;
using RaftSim.ServiceBugs;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the causes that a mismatch of results names.</summary>
public sealed class ResultDeterminismTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void An_upgrade_and_a_restore_are_named_independently(bool isUpgraded, bool isRestored)
    {
        ReplicaFactory replicas = new(static () => new Store(Bug.None, 2), static () => new Store(Bug.None, 1), new());
        ResultDeterminism check = new(replicas, static () => true);
        AppliedEntry entry = new(new(5), new(1), default, default, "pop"u8.ToArray());
        check.HandleApplied(new(entry, "1"u8.ToArray(), IsCommand: true, Server: 0, default, IsUpgraded: false));
        AppliedResult other = new(entry, "2"u8.ToArray(), IsCommand: true, Server: 1, new(isRestored ? 4UL : 0), isUpgraded);

        string message = Assert.Throws<ViolationException>(() => check.HandleApplied(other)).Message;

        Assert.Equal(isUpgraded, message.Contains("the versions return", StringComparison.Ordinal));
        Assert.Equal(isRestored, message.Contains(ResultDeterminism.SnapshotCauses, StringComparison.Ordinal));
    }
}
