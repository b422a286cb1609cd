using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// A leader that started after a member had failed never hears that member's version. It relies on what earlier
/// leaders have recorded.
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
    public void A_failed_member_that_was_downgraded_blocks_the_first_use(ulong seed)
    {
        Form(seed);
        Downgrade(Follower);
        RequireRefusal(ElectAfterFailure());
    }

    [Theory]
    [Seeds]
    public void A_failed_member_that_was_upgraded_blocks_nothing(ulong seed)
    {
        Form(seed);
        Downgrade(Follower);
        World.Network.Rewrite = null;
        World.RunFor(Cluster.Interval + Soon);
        int leader = ElectAfterFailure();
        Assert.True(Cluster.Ask<WriteRecordsReply>(leader, Write).Applied);
        Cluster.Ask<CommandReply>(leader, ScriptedCluster.Note("first"));
    }

    [Theory]
    [Seeds]
    public void An_older_server_that_fails_as_it_is_added_blocks_the_first_use(ulong seed)
    {
        const int Joiner = 3;
        Form(seed);
        Downgrade(Joiner);
        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Leader)] });
        Cluster.Await(() => Cluster.IsConfigured(Joiner, Leader), Cluster.Interval * 3, "the server is not admitted");
        World.Network.Rule = static (_, _, sent) =>
            sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        World.Kill(Joiner);
        World.RunFor(Soon);
        Cluster.Start(Follower, Members);
        Cluster.Transfer(Leader, Follower);
        RequireRefusal(Follower);
    }

    [Theory]
    [Seeds]
    public void A_command_waits_until_a_restarted_leader_has_replayed_its_log(ulong seed)
    {
        Form(seed);
        Cluster.Ask<CommandReply>(Leader, ScriptedCluster.Note("first"));
        Array.ForEach(Members, World.Kill);
        World.RunFor(Soon);
        int[] survivors = [Leader, Follower];
        Array.ForEach(survivors, server => Cluster.Start(server, Members));
        SimRequest[] writes = [.. survivors.Select(server => World.Request(server, ScriptedCluster.Note("second")))];
        AssertEach(writes, write => Cluster.ReplyTo<CommandReply>(write, Duration.Seconds(10)));
    }

    [Theory]
    [Seeds]
    public void The_recorded_version_is_ignored_for_a_running_member(ulong seed)
    {
        Form(seed);
        World.Network.Rule = static (_, _, sent) =>
            sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        World.RunFor(Soon);
        Cluster.Start(Follower, Members);
        Cluster.Transfer(Leader, Follower);
        RequireRefusal(Follower);
    }

    [Theory]
    [Seeds]
    public void A_leader_records_its_own_downgrade(ulong seed)
    {
        Form(seed);
        World.At(Follower).Code.IsNewInstalled = false;
        World.Network.Rule = (from, _, sent) =>
            from == Follower && sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        Cluster.Start(Follower, Members);
        Assert.NotEqual(0, World.Node(Leader).State.CommonVersion.CodeVersion);
        Cluster.Transfer(Leader, Follower);
        Assert.Equal(0, World.Node(Follower).State.CommonVersion.CodeVersion);
    }

    [Theory]
    [InlineData(ClusterCommand.OldestLevel)]
    [InlineData(ClusterCommand.OldestLevel - 1)]
    public void The_recorded_level_follows_the_lowest_member_even_if_that_is_too_old(int level)
    {
        Form(1);
        Array.ForEach([ReasonCode.OlderRelease, ReasonCode.Rejected], Cluster.Expect);
        Cluster.AlterAnnouncements((from, _, said) => from == Follower ? said with { CommandLevel = level } : said);
        World.RunFor(Cluster.Interval + Soon);
        Assert.Equal(level, World.Node(Leader).State.CommonVersion.CommandLevel);

        World.Network.Rewrite = null;
        World.RunFor(Cluster.Interval + Soon);
        Assert.Equal(ClusterCommand.CurrentLevel, World.Node(Leader).State.CommonVersion.CommandLevel);
    }

    private void Downgrade(int server)
    {
        Cluster.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
        Cluster.AlterAnnouncements((from, _, said) => from == server ? said with { CodeVersion = 0 } : said);
        World.RunFor(Cluster.Interval + Soon);
    }

    private void RequireRefusal(int leader) => DiscoveryCluster.RequireError(
        Cluster.ReplyTo(World.Request(leader, ScriptedCluster.Note("first")), Duration.Seconds(10)), "is not known");

    private int ElectAfterFailure(ulong seed)
    {
        Form(seed);
        Cluster.Ask<WriteRecordsReply>(Leader, Write);
        return ElectAfterFailure();
    }

    // Returns a leader that has restarted since the follower failed.
    private int ElectAfterFailure()
    {
        int leader = 3 - Follower;
        World.Kill(Follower);
        World.RunFor(Soon);
        Cluster.Start(leader, [0, 1, 2]);
        Cluster.Transfer(Leader, leader);
        return leader;
    }
}
