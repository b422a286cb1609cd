using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>A restore brings back no token that its cluster has deleted or changed.</summary>
public sealed class RestoredTokenScriptTests : FormedClusterTests
{
    private const int Joiner = 3;

    private static readonly string[] _asSaved =
        ["bootstrap=1", "policy/p=1", "token/changed=1", "token/deleted=1", "token/same=1"];

    private static readonly string[] _asRevoked = ["bootstrap=1", "policy/p=1", "token/caller=2", "token/same=1"];

    [Theory]
    [Seeds]
    public void Only_unchanged_tokens_and_that_of_the_caller_survive(ulong seed)
    {
        Form(seed);

        TokenChanges changes = Restore(SaveAndChange(), "caller")!;

        RequireRecords(_asRevoked);
        Assert.Equal(["changed", "intruder"], changes.Dropped.Select(static token => token.Accessor));
        Assert.Empty(changes.Revived);
        Assert.True(Cluster.HasReported(Follower, new(EventAction.RestoreState, EventPhase.Done), "tokens: changed, intruder"));
    }

    [Theory]
    [Seeds]
    public void A_caller_whose_token_was_deleted_does_not_get_it_back(ulong seed)
    {
        Form(seed);

        Restore(SaveAndChange(), "deleted");

        RequireRecords("bootstrap=1", "policy/p=1", "token/same=1");
    }

    // Those of release 0.14.0 have no id. After a recovery, an archive may be ahead of the log.
    [Theory]
    [Seeds]
    public void An_archive_without_an_id_is_recognized_by_its_members(ulong seed)
    {
        Form(seed);
        SavedPartReply saved = WithManifest(SaveAndChange(), static manifest => manifest with { Cluster = default });

        Restore(saved with { Last = saved.Last with { Index = new(1_000) } }, "caller");

        RequireRecords(_asRevoked);
        Assert.True(World.Node(Leader).State.HasRaisedIndexes);
    }

    [Theory]
    [Seeds]
    public void An_archive_is_recognized_after_all_its_servers_were_replaced(ulong seed)
    {
        Form(seed);

        Restore(WithManifest(SaveAndChange(), static manifest => manifest with { Configuration = default }), "caller");

        RequireRecords(_asRevoked);
        Assert.True(World.Node(Leader).State.HasRaisedIndexes);
    }

    // Two clusters may give their servers the same fixed ids.
    [Theory]
    [Seeds]
    public void An_archive_without_an_id_is_foreign_if_its_members_have_other_disks(ulong seed)
    {
        Form(seed);
        Configuration others =
            new([.. World.Status(Leader).Configuration.Members.Select(static member => member with { Disk = new(1, 2) })]);
        byte[] members = [.. WireCodec.Configurations.Encode(others).Span];

        Restore(WithManifest(SaveAndChange(), manifest => manifest with { Cluster = default, Configuration = members }), "");

        RequireRecords(_asSaved);
        Assert.True(World.Node(Leader).State.HasRaisedIndexes);
    }

    [Theory]
    [Seeds]
    public void The_token_of_the_caller_survives_an_archive_without_tokens(ulong seed)
    {
        Form(seed);
        Write(("bootstrap", "1"));
        SavedPartReply saved = Save();
        Write(("token/caller", "2"), ("token/intruder", "2"));

        Restore(saved, "caller");

        RequireRecords("bootstrap=1", "token/caller=2");
    }

    // After its restart, the leader knows the release of that member only from the log.
    [Theory]
    [Seeds]
    public void A_member_that_is_down_brings_no_token_back(ulong seed)
    {
        Form(seed);
        Cluster.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
        SavedPartReply saved = SaveAndChange();
        int down = Asked == 1 ? 2 : 1;
        int[] running = [.. Members.Where(server => server != down)];
        Array.ForEach(Members, server => World.Kill(server));
        Array.ForEach(running, server => World.Restart(server));
        World.RunFor(Soon);
        Cluster.Await(() => !World.Status(Asked).Leader.IsNone, Cluster.FailureTimeout * 3, "no leader is elected");
        World.RunFor(Cluster.FailureTimeout + Cluster.Interval);

        Assert.Empty(Restore(saved, "caller")!.Revived);

        AssertEach(running, server => Assert.Equal(_asRevoked, RecordsOf(server)));
    }

    [Theory]
    [Seeds]
    public void The_tokens_of_another_cluster_replace_all(ulong seed)
    {
        Form(seed);
        SavedPartReply saved = WithManifest(SaveAndChange(), static manifest => manifest with { Cluster = new(1, 2) });

        TokenChanges changes = Restore(saved, "caller")!;

        RequireRecords(_asSaved);
        Assert.Equal(["caller", "intruder"], changes.Dropped.Select(static token => token.Accessor));
        Assert.Empty(changes.Revived);
    }

    [Theory]
    [Seeds]
    public void An_archive_from_before_the_first_token_keeps_all(ulong seed)
    {
        Form(seed);
        SavedPartReply saved = Save();
        Write(("bootstrap", "1"), ("token/a", "1"), ("token/b", "1"));

        Assert.Null(Restore(saved, "a"));

        RequireRecords("bootstrap=1", "token/a=1", "token/b=1");
    }

    [Theory]
    [Seeds]
    public void Beside_an_older_member_the_tokens_return_with_a_warning(ulong seed)
    {
        Form(seed);
        SavedPartReply saved = SaveAndChange();
        Downgrade(Follower);
        Cluster.Expect(ReasonCode.OlderRelease);

        TokenChanges changes = Restore(saved, "caller")!;

        RequireRecords(_asSaved);
        Assert.Equal(["changed", "deleted"], changes.Revived);
        Assert.True(Cluster.HasReported(Leader, EventAction.RestoreState, EventPhase.Refused, ReasonCode.OlderRelease));
    }

    // It would stop at the commit. Without tokens, the commit is one that it knows.
    [Theory]
    [InlineData(1UL, true)]
    [InlineData(2UL, false)]
    public void An_older_server_is_admitted_afterwards_only_if_there_were_no_tokens(ulong seed, bool hasTokens)
    {
        Form(seed);
        Restore(hasTokens ? SaveAndChange() : Save(), "");
        Cluster.Transfer(Leader, Follower);
        Downgrade(Joiner);
        Array.ForEach([ReasonCode.OlderRelease, ReasonCode.Rejected], Cluster.Expect);

        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Follower)] });
        World.RunFor(Cluster.Interval * 3);

        Assert.Equal(!hasTokens, Cluster.IsConfigured(Joiner, Follower));
    }

    private SavedPartReply Save() => Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false));

    private SavedPartReply SaveAndChange()
    {
        Write(("bootstrap", "1"), ("policy/p", "1"), ("token/same", "1"), ("token/changed", "1"), ("token/deleted", "1"));
        SavedPartReply saved = Save();
        Write(("policy/p", "2"), ("token/changed", "2"), ("token/deleted", null), ("token/caller", "2"), ("token/intruder", "2"));
        return saved;
    }

    private void Write(params (string Name, string? Value)[] records) => Cluster.Ask<WriteRecordsReply>(
        Leader,
        new WriteRecordsRequest([.. records.Select(static one => one.Value is null
            ? new RecordWrite($"acl/{one.Name}", null)
            : new RecordWrite($"acl/{one.Name}", Encoding.UTF8.GetBytes(one.Value)))]));

    private TokenChanges? Restore(SavedPartReply saved, string caller)
    {
        RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine));
        LogIndex id = Cluster.Ask<CommandReply>(Asked, begin).Index;
        Cluster.Ask<CommandReply>(Asked, new RestoreSnapshotRequest(new(RestoreVerb.Write, id), saved.Content));
        Cluster.Ask<CommandReply>(Asked, new RestoreSnapshotRequest(new(RestoreVerb.Verify, id, 1)));
        RestoreSnapshotRequest commit = new(new(RestoreVerb.Commit, id, 1) { SavedIndex = saved.Last.Index, Caller = caller });
        CommandReply restored = Cluster.ReplyTo<CommandReply>(World.Request(Asked, commit), Cluster.Interval);
        World.RunFor(Soon);
        return restored.TokenChanges;
    }

    private void RequireRecords(params string[] expected) =>
        AssertEach(Members, server => Assert.Equal(expected, RecordsOf(server)));

    private IEnumerable<string> RecordsOf(int server) => World.Node(server).State.AclRecords.All
        .Select(static record => $"{record.Name["acl/".Length..]}={Encoding.UTF8.GetString(record.Value.Span)}");

    private void Downgrade(int server)
    {
        Cluster.AlterAnnouncements(
            (from, _, said) => from == server ? said with { CommandLevel = ClusterCommand.RevocationsLevel - 1 } : said);
        World.RunFor(Cluster.Interval + Soon);
    }
}
