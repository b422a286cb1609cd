using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Raft;

/// <summary>
/// A wiped server that returns under its id catches up through old configurations, in which its predecessor may vote.
/// </summary>
public sealed class WipedServerTests
{
    private static readonly DiskId Former = new(0, 1);

    // Only the data directory that a configuration names may campaign, by the latest configuration or by the one before.
    [Theory]
    [InlineData(1UL, false, true)]
    [InlineData(1UL, true, true)]
    [InlineData(2UL, false, false)]
    [InlineData(2UL, true, false)]
    public void A_vote_belongs_to_one_data_directory(ulong disk, bool isBeingRemoved, bool campaigns)
    {
        ConfiguredServer self = new(new("s1"), new("a1"), Former, Suffrage.Voter, new(1));
        ConfiguredServer other = new(new("s2"), new("a2"), new(0, 9), Suffrage.Voter, new(1));
        RecoveredState log = new()
        {
            HardState = new(new(1), default),
            Entries = isBeingRemoved ? [Entry(1, self), Entry(2, self, other), Entry(3, other)] : [Entry(1, self)],
        };
        RaftOptions options = new() { Self = self.Id, Disk = new(0, disk), Codec = WireCodec.Configurations };
        RaftNode node = new(options, log, new Prng(1), default);

        node.Tick(new MonoTime(0) + (options.ElectionTimeout * 2));

        Assert.Equal(campaigns, node.Role != RaftRole.Follower);
    }

    private static LogEntry Entry(ulong index, params ConfiguredServer[] servers) =>
        new(new(index), new(1), EntryKind.Configuration, WireCodec.Configurations.Encode(new(servers)));
}
