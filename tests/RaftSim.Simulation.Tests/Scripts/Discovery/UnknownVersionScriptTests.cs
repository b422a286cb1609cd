using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// A leader that started after a member had failed never learns that member's version. This may delay only the first use of a
/// feature.
/// </summary>
public sealed class UnknownVersionScriptTests : FormedClusterTests
{
    private static WriteRecordsRequest Write => new([new RecordWrite("token", new byte[1])]);

    [Theory]
    [Seeds]
    public void Tokens_are_written_without_the_version_of_a_failed_member(ulong seed)
    {
        int leader = ElectAfterFailure(seed);
        Assert.True(Cluster.ReplyTo<WriteRecordsReply>(World.Request(leader, Write), Soon).Applied);
    }

    [Theory]
    [Seeds]
    public void A_restore_begins_without_the_version_of_a_failed_member(ulong seed)
    {
        int leader = ElectAfterFailure(seed);
        RestoreSnapshotRequest begin = new(new RestoreStep(RestoreVerb.Begin), "NotesMachine"u8.ToArray());
        Assert.IsType<CommandReply>(Cluster.ReplyTo(World.Request(leader, begin), Soon));
    }

    [Theory]
    [Seeds]
    public void A_member_that_is_known_to_be_older_blocks_later_tokens_too(ulong seed)
    {
        Form(seed);
        Cluster.Ask<WriteRecordsReply>(Leader, Write);
        Cluster.AlterAnnouncements((from, _, said) => from == Follower ? said with { CommandLevel = 0 } : said);
        World.RunFor(Cluster.Interval + Soon);
        DiscoveryCluster.RequireError(Cluster.ReplyTo(World.Request(Leader, Write), Soon), "upgrade it first");
    }

    // Writes a token, and returns a leader that has restarted since the follower failed.
    private int ElectAfterFailure(ulong seed)
    {
        Form(seed);
        Cluster.Ask<WriteRecordsReply>(Leader, Write);
        int leader = 3 - Follower;
        World.Kill(Follower);
        World.RunFor(Soon);
        Cluster.Start(leader, [0, 1, 2]);
        Cluster.Transfer(Leader, leader);
        return leader;
    }
}
