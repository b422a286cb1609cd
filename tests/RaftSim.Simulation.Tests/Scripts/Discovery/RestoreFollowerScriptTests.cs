using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Tests how a restore depends on followers that differ from the leader.</summary>
public sealed class RestoreFollowerScriptTests : FormedClusterTests
{
    private static RestoreSnapshotRequest Begin => new(new(RestoreVerb.Begin) { Bytes = 1_000 }, "NotesMachine"u8.ToArray());

    [Theory]
    [Seeds]
    public void A_new_leader_checks_the_disks_of_its_followers(ulong seed)
    {
        Form(seed);
        int next = 3 - Follower;
        World.At(Follower).Disk.ReportedFreeBytes = 100;
        World.Request(Leader, new TransferLeadershipRequest(World.Status(next).Self.Value, null));
        Cluster.Await(() => World.Status(next).Role == Raft.RaftRole.Leader, Soon, "the transfer does not end");
        DiscoveryCluster.RequireError(Cluster.ReplyTo(World.Request(next, Begin), Soon), $"s{Follower} has 100");
    }

    [Theory]
    [Seeds]
    public void The_commit_waits_for_the_rejection_by_a_slow_follower(ulong seed)
    {
        Form(seed);
        AlterStatus(static status => status with { IsApplying = true, VerifiedParts = 0 });
        SimRequest commit = RequestCommit();
        Cluster.Forbid(() => commit.IsOver, SnapshotExports.IdleTimeout + Cluster.Interval, "the commit does not wait");
        AlterStatus(static status => status with { VerifiedParts = 0, Error = "too large" });
        Assert.Equal($"s{Follower} cannot restore the state: too large", Cluster.ReplyTo<ErrorReply>(commit, Soon).Text);
    }

    [Theory]
    [Seeds]
    public void The_leader_commits_no_state_that_only_its_followers_accept(ulong seed)
    {
        Form(seed);
        World.Network.Rewrite = static (_, sent) => sent.Message.Body is StatsReply { Restore: { } status } reply
            ? sent with { Message = ServerMessage.Of(reply with { Restore = status with { VerifiedParts = 1, Error = null } }) }
            : sent;
        SavedPartReply saved = Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false));
        LogIndex restore = Cluster.Ask<CommandReply>(Leader, Begin).Index;
        byte[] withExtraBytes = [.. saved.Content.Span, 0xff];
        Cluster.ReplyTo(World.Request(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore), withExtraBytes)), Soon);
        ErrorReply rejection = Cluster.Ask<ErrorReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));

        ErrorReply refusal = Cluster.Ask<ErrorReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));

        Assert.Equal(rejection.Text, refusal.Text);
    }

    [Theory]
    [Seeds]
    public void A_state_of_a_newer_state_machine_is_refused(ulong seed)
    {
        Form(seed);

        SimRequest commit = RequestCommit(static manifest => manifest with { UsedVersion = 99 });

        DiscoveryCluster.RequireError(Cluster.ReplyTo(commit, Cluster.Interval), "99");
    }

    [Theory]
    [Seeds]
    public void A_stalled_follower_only_delays_the_commit(ulong seed)
    {
        Form(seed);
        AlterStatus(static _ => new(default, default));
        Cluster.ReplyTo<CommandReply>(RequestCommit(), Cluster.FailureTimeout + Soon);
    }

    [Theory]
    [Seeds]
    public void A_majority_must_verify_the_state(ulong seed)
    {
        Form(seed);
        World.Kill(3 - Follower);
        AlterStatus(static _ => new(default, default));
        DiscoveryCluster.RequireError(Cluster.ReplyTo(RequestCommit(), Cluster.FailureTimeout + Soon), "a majority of");
    }

    [Theory]
    [Seeds]
    public void Half_of_the_voters_are_too_few_to_verify_the_state(ulong seed)
    {
        Form(seed);
        int removed = 3 - Follower;
        RemoveServerRequest removal = new(World.Status(removed).Self.Value, Address: null);
        World.Kill(removed);
        Cluster.Ask<DoneReply>(Leader, removal);
        AlterStatus(static _ => new(default, default));
        DiscoveryCluster.RequireError(Cluster.ReplyTo(RequestCommit(), Cluster.FailureTimeout + Soon), "a majority of");
    }

    [Theory]
    [Extended]
    [Seeds(quick: 1, full: 100)]
    public void A_follower_that_replays_again_and_again_only_delays_the_commit(ulong seed)
    {
        Form(seed);
        ulong responses = 0;
        AlterStatus(_ => new(default, new(responses++ % 2)));
        Cluster.ReplyTo<CommandReply>(RequestCommit(), Cluster.FailureTimeout + Cluster.Interval);
    }

    private void AlterStatus(Func<RestoreStatus, RestoreStatus> change) =>
        Cluster.AlterStats(Follower, reply => reply.Restore is { } status ? reply with { Restore = change(status) } : reply);

    private SimRequest RequestCommit(Func<SnapshotManifest, SnapshotManifest>? change = null)
    {
        Cluster.Ask<CommandReply>(Leader, ScriptedCluster.Note("saved"));
        SavedPartReply saved = Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false));
        saved = change is null ? saved : WithManifest(saved, change);
        LogIndex restore = Cluster.Ask<CommandReply>(Leader, Begin).Index;
        Cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore), saved.Content));
        Cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        return World.Request(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));
    }
}
