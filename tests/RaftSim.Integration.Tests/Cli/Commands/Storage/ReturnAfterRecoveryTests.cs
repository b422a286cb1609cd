using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Servers start with their old data directories after <c>raftsim storage recover</c>, as an enabled systemd unit makes them. The
/// recovered server keeps its writes, and no server of its cluster answers a consistent read from the history that was dropped.
/// </summary>
public sealed class ReturnAfterRecoveryTests
{
    // The number of dropped writes, which decides whether a lost server's log is longer than that of the recovered server.
    private const int Longer = 80;
    private const int Shorter = 30;

    private const bool InMemory = false;
    private const bool OnDisk = true;

    // A leader sends heartbeats and polls each member's stats, so these take about a second. One response would depose it.
    private const int MessagesOfStableLeader = 20;

    // A server without a leader announces itself ten times in an election timeout, and would campaign within two of those.
    private const int MessagesWithoutCampaign = 30;

    private const string Cause = "writes that the others lack";

    // The leader's log or snapshot could replace the dropped writes in most of these cases, and would erase their only copy.
    [Theory]
    [InlineData(Engines.Builtin, Longer, Compacted.None, ReturnsAs.Peer, InMemory)]
    [InlineData(Engines.Builtin, Longer, Compacted.Others, ReturnsAs.Joiner, InMemory)]
    [InlineData(Engines.Builtin, Shorter, Compacted.All, ReturnsAs.Joiner, InMemory)]
    [InlineData(Engines.Builtin, Longer, Compacted.All, ReturnsAs.Peer, OnDisk)]
    [InlineData(Engines.DotNext, Shorter, Compacted.None, ReturnsAs.Peer, InMemory)]
    [InlineData(Engines.DotNext, Shorter, Compacted.All, ReturnsAs.Joiner, InMemory)]
    [InlineData(Engines.DotNext, Longer, Compacted.All, ReturnsAs.Peer, OnDisk)]
    [LongData(Engines.Builtin, Longer, Compacted.Recovered, ReturnsAs.Joiner, InMemory)]
    [LongData(Engines.Builtin, Shorter, Compacted.None, ReturnsAs.Joiner, InMemory)]
    [LongData(Engines.Builtin, Shorter, Compacted.Recovered, ReturnsAs.Peer, InMemory)]
    [LongData(Engines.Builtin, Shorter, Compacted.Others, ReturnsAs.Peer, InMemory)]
    [LongData(Engines.Builtin, Shorter, Compacted.All, ReturnsAs.Peer, OnDisk)]
    [LongData(Engines.DotNext, Longer, Compacted.None, ReturnsAs.Joiner, InMemory)]
    [LongData(Engines.DotNext, Longer, Compacted.Recovered, ReturnsAs.Peer, InMemory)]
    [LongData(Engines.DotNext, Longer, Compacted.Others, ReturnsAs.Joiner, InMemory)]
    [LongData(Engines.DotNext, Shorter, Compacted.Recovered, ReturnsAs.Joiner, InMemory)]
    [LongData(Engines.DotNext, Shorter, Compacted.Others, ReturnsAs.Peer, InMemory)]
    [LongData(Engines.DotNext, Shorter, Compacted.All, ReturnsAs.Peer, OnDisk)]
    [Slow]
    public async Task A_removed_server_with_dropped_writes_stays_out_intact(
        string engine, int droppedWrites, Compacted compacted, ReturnsAs way, bool isOnDisk)
    {
        await using RecoveryRig rig = new(engine, compacted, isOnDisk);
        ServerHost recovered = await RecoverAloneAsync(rig, droppedWrites, way);

        ServerHost returned = await rig.ReturnAsync("s2", way);

        Assert.False(await FollowReturnAsync(rig, recovered, returned), "the server has joined");
        await RequireIntactAsync(rig, returned);
        await rig.WriteKeptAsync(recovered, times: 1);
        Assert.False(recovered.Status.Configuration.Contains(returned.Status.Id), "the server is a member");
        Assert.Equal(rig.RecoveredSum, await TestBed.SumAsync(recovered));
    }

    // The two may form a cluster of their own, so reads through them are not checked.
    [Theory]
    [InlineData(Engines.Builtin, Longer, Compacted.None, ReturnsAs.UnlistedPeer, false)]
    [InlineData(Engines.Builtin, Longer, Compacted.All, ReturnsAs.Peer, true)]
    [InlineData(Engines.DotNext, Longer, Compacted.None, ReturnsAs.UnlistedPeer, false)]
    [LongData(Engines.Builtin, Longer, Compacted.None, ReturnsAs.UnlistedPeer, true)]
    [LongData(Engines.Builtin, Longer, Compacted.None, ReturnsAs.Peer, false)]
    [LongData(Engines.Builtin, Longer, Compacted.None, ReturnsAs.Peer, true)]
    [LongData(Engines.Builtin, Shorter, Compacted.None, ReturnsAs.UnlistedPeer, false)]
    [LongData(Engines.Builtin, Shorter, Compacted.None, ReturnsAs.Peer, false)]
    [LongData(Engines.Builtin, Longer, Compacted.All, ReturnsAs.UnlistedPeer, false)]
    [LongData(Engines.Builtin, Longer, Compacted.All, ReturnsAs.UnlistedPeer, true)]
    [LongData(Engines.Builtin, Longer, Compacted.All, ReturnsAs.Peer, false)]
    [LongData(Engines.DotNext, Longer, Compacted.None, ReturnsAs.UnlistedPeer, true)]
    [LongData(Engines.DotNext, Longer, Compacted.None, ReturnsAs.Peer, false)]
    [LongData(Engines.DotNext, Longer, Compacted.None, ReturnsAs.Peer, true)]
    [LongData(Engines.DotNext, Shorter, Compacted.None, ReturnsAs.UnlistedPeer, false)]
    [LongData(Engines.DotNext, Shorter, Compacted.None, ReturnsAs.Peer, false)]
    [LongData(Engines.DotNext, Longer, Compacted.All, ReturnsAs.UnlistedPeer, false)]
    [LongData(Engines.DotNext, Longer, Compacted.All, ReturnsAs.UnlistedPeer, true)]
    [LongData(Engines.DotNext, Longer, Compacted.All, ReturnsAs.Peer, false)]
    [LongData(Engines.DotNext, Longer, Compacted.All, ReturnsAs.Peer, true)]
    [Slow]
    public async Task A_lost_majority_never_erases_the_recovered_servers_writes(
        string engine, int droppedWrites, Compacted compacted, ReturnsAs way, bool electsFirst)
    {
        await using RecoveryRig rig = new(engine, compacted);
        ServerHost recovered = await RecoverAloneAsync(rig, droppedWrites, way);
        if (electsFirst)
        {
            await recovered.StopAsync().DefaultTimeout();
        }

        ServerHost[] lost = await Task.WhenAll(rig.ReturnAsync("s2", way), rig.ReturnAsync("s3", way));
        if (electsFirst)
        {
            await lost.StabilizeAsync(voters: 3);
            recovered = await rig.StartRecoveredAsync(way);
        }

        await RequireWritesBesideAsync(rig, recovered, lost);
        await recovered.KillAsync().DefaultTimeout();
        await RequireWritesBesideAsync(rig, await rig.StartRecoveredAsync(way), lost);
    }

    // Release 0.14.0 has recovered the shorter of two logs. The other survivor is a voter, without which nothing commits.
    [Theory]
    [InlineData(Engines.Builtin, Compacted.Others, InMemory)]
    [InlineData(Engines.DotNext, Compacted.None, InMemory)]
    [LongData(Engines.Builtin, Compacted.All, OnDisk)]
    [LongData(Engines.DotNext, Compacted.Others, InMemory)]
    [LongData(Engines.DotNext, Compacted.All, OnDisk)]
    public async Task A_survivor_with_a_longer_log_gets_the_leaders_state_or_stays_out_intact(
        string engine, Compacted compacted, bool isOnDisk)
    {
        await using RecoveryRig rig = new(engine, compacted, isOnDisk);
        (ServerHost recovered, ServerHost survivor) = await RecoverShorterLogAsync(rig);
        Task<bool> following = FollowReturnAsync(rig, recovered, survivor);

        // Adding 0 leaves the sum as it is, whatever the outcome.
        bool hasCommitted = false;
        await Wait.UntilAsync(async () =>
        {
            hasCommitted |= await recovered.RequestAsync(SumMachine.Add(0)) is CommandReply;
            return following.IsCompleted;
        });

        if (await following)
        {
            await RequireMemberAsync(rig, recovered, survivor);
            return;
        }

        Assert.False(hasCommitted, "the survivor was counted as a replica");
        await RequireIntactAsync(rig, survivor);
        await recovered.StopAsync().DefaultTimeout();
        Assert.Equal(rig.RecoveredSum, await rig.SumOfDirectoryAsync(recovered.Name));
    }

    [Fact]
    public async Task The_builtin_engine_replaces_the_longer_log_of_a_survivor_without_a_snapshot()
    {
        await using RecoveryRig rig = new(Engines.Builtin, Compacted.None);
        (ServerHost recovered, ServerHost survivor) = await RecoverShorterLogAsync(rig);

        Assert.True(await FollowReturnAsync(rig, recovered, survivor), FailureOf(survivor));
        await RequireMemberAsync(rig, recovered, survivor);
    }

    // A removed server would take the sender for its leader, or stop campaigning. Three survivors commit the recovery together.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_an_uncommitted_recovery_has_removed_is_neither_sent_to_nor_listed(string engine)
    {
        await using RecoveryRig rig = new(engine, Compacted.None);
        ServerHost[] servers = await rig.FormAsync(6);
        await Task.WhenAll(servers.Select(static server => server.KillAsync())).DefaultTimeout();
        rig.RecoverSeveral(RecoveryRig.Recovered, "s2", "s3");
        Func<int> toSurvivor = rig.CountRaftMessagesTo("s2");
        Func<int> toRemoved = rig.CountRaftMessagesTo("s4");

        ServerHost recovered = await rig.StartWithOldCommandAsync(RecoveryRig.Recovered);

        await Wait.UntilAsync(() => toSurvivor() >= 3);
        Assert.Equal(0, toRemoved());
        RaftConfigurationReply listed = await recovered.GetRaftConfigurationAsync(stale: true);
        Assert.Equal(["s1:1", "s2:1", "s3:1"], listed.Servers.Select(static server => server.Address.Value).Order());
        ErrorReply error = await TestBed.ReplyAsync<ErrorReply>(recovered, new GetRaftConfigurationRequest(Stale: false));
        Assert.DoesNotContain("s4:1", error.Text, StringComparison.Ordinal);
    }

    // The recovered log has all entries of this server, which stopped before the majority was lost.
    [Theory]
    [InlineData(Engines.Builtin, Compacted.All, ReturnsAs.Peer, true)]
    [InlineData(Engines.DotNext, Compacted.None, ReturnsAs.Joiner, false)]
    [LongData(Engines.Builtin, Compacted.None, ReturnsAs.Peer, false)]
    [LongData(Engines.Builtin, Compacted.All, ReturnsAs.Joiner, false)]
    [LongData(Engines.DotNext, Compacted.None, ReturnsAs.Peer, false)]
    [LongData(Engines.DotNext, Compacted.All, ReturnsAs.Joiner, false)]
    [LongData(Engines.DotNext, Compacted.All, ReturnsAs.Peer, true)]
    public async Task A_server_that_only_lags_returns_only_with_an_empty_directory(
        string engine, Compacted compacted, ReturnsAs way, bool isPruned)
    {
        await using RecoveryRig rig = new(engine, compacted) { Prunes = isPruned };
        ServerHost[] servers = await rig.FormAsync(3);
        await rig.WriteCommonAsync(servers[0], times: 20);
        await servers.StabilizeAsync();
        await servers[2].StopAsync().DefaultTimeout();
        await rig.WriteCommonAsync(servers[0], times: 20);
        await servers[..2].StabilizeAsync(voters: isPruned ? 2 : 3);
        await Task.WhenAll(servers[0].KillAsync(), servers[1].KillAsync()).DefaultTimeout();
        await rig.RecoverAsync(RecoveryRig.Recovered);
        ServerHost recovered = await rig.StartRecoveredAsync(way);
        await rig.WriteKeptAsync(recovered, times: 10);

        ServerHost returned = await rig.ReturnAsync("s3", way);
        Assert.False(await FollowReturnAsync(rig, recovered, returned), "the server has joined");
        await returned.StopAsync().DefaultTimeout();
        rig.DeleteDirectory("s3");

        returned = await rig.ReturnAsync("s3", way);
        await new[] { recovered, returned }.StabilizeAsync(voters: 2);
        await RequireMemberAsync(rig, recovered, returned);
    }

    // If the lost logs are the longer ones, their snapshots lie beyond the end of the recovered log. Otherwise a compacted
    // recovered log starts beyond their end.
    private static async Task<ServerHost> RecoverAloneAsync(RecoveryRig rig, int droppedWrites, ReturnsAs way)
    {
        await rig.LoseMajorityAsync(servers: 3, droppedWrites);
        await rig.RecoverAsync(RecoveryRig.Recovered);
        ServerHost recovered = await rig.StartRecoveredAsync(way);
        bool isLostLogLonger = droppedWrites == Longer;
        await rig.WriteKeptAsync(recovered, times: isLostLogLonger ? 20 : 120);
        Assert.Equal(isLostLogLonger, rig.LostLastIndex > recovered.Status.LastIndex);
        if (!isLostLogLonger && rig.Compacts(recovered.Name))
        {
            await Wait.UntilAsync(() => recovered.Status.LogStart.Index > rig.LostLastIndex);
        }

        return recovered;
    }

    private static async Task<(ServerHost Recovered, ServerHost Survivor)> RecoverShorterLogAsync(RecoveryRig rig)
    {
        await rig.LoseMajorityAsync(servers: 4, Longer);
        rig.RecoverSeveral(RecoveryRig.Recovered, "s2");
        return (await rig.StartWithOldCommandAsync(RecoveryRig.Recovered), await rig.StartWithOldCommandAsync("s2"));
    }

    // Reads through a server from its start on. Returns true once it serves reads as a voter, and false if it has stopped or
    // reports that it is refused.
    private static async Task<bool> FollowReturnAsync(RecoveryRig rig, ServerHost recovered, ServerHost returned)
    {
        TaskCompletionSource led = new();
        using IDisposable subscription = returned.Subscribe(_ =>
        {
            if (returned.Status.Role == RaftRole.Leader)
            {
                led.TrySetResult();
            }
        });
        bool hasJoined = false;
        await Wait.UntilAsync(
            async () =>
            {
                RequireRunning(recovered);
                hasJoined = await CheckReadAsync(rig, returned) && recovered.Status.Configuration.IsVoter(returned.Status.Id);
                return hasJoined || returned.Completion.IsCompleted || HasReportedCause(returned);
            },
            $"{returned.Name} to serve reads as a voter, to stop, or to report that it is refused");
        Assert.True(hasJoined || !led.Task.IsCompleted, $"{returned.Name} has led without the leader's state");
        return hasJoined;
    }

    // Returns whether a consistent read has succeeded. If so, it must have exactly the recovered server's writes.
    private static async Task<bool> CheckReadAsync(RecoveryRig rig, ServerHost through)
    {
        if (await through.RequestAsync(new QueryRequest(new byte[1], Stale: false)) is not QueryReply reply)
        {
            return false;
        }

        Assert.Equal(rig.RecoveredSum, SumMachine.SumOf(reply));
        return true;
    }

    // The server must have the recovered server's state as a follower and as the leader.
    private static async Task RequireMemberAsync(RecoveryRig rig, ServerHost recovered, ServerHost returned)
    {
        ServerHost[] both = [recovered, returned];
        await both.StabilizeAsync();
        Assert.Equal(rig.RecoveredSum, await TestBed.SumAsync(returned, stale: true));
        await Wait.UntilAsync(async () =>
            await returned.RequestAsync(new TransferLeadershipRequest(returned.Status.Id.Value, null)) is TransferLeadershipReply
            && returned.Status.Role == RaftRole.Leader);
        await rig.WriteKeptAsync(returned, times: 1);
        Assert.Equal(rig.RecoveredSum, await TestBed.SumAsync(returned));
        Assert.Equal(rig.RecoveredSum, await TestBed.SumAsync(recovered));
    }

    private static bool HasReportedCause(ServerHost server) => TestReport.Current.Events
        .Any(one => one.Server == server.Name && one.Event.Text.Contains(Cause, StringComparison.Ordinal));

    private static async Task RequireIntactAsync(RecoveryRig rig, ServerHost outsider)
    {
        Assert.False(await CheckReadAsync(rig, outsider), $"{outsider.Name} serves reads, although it has not joined");
        await outsider.StopAsync().DefaultTimeout();
        if (outsider.Completion.Exception?.InnerException is { } failure)
        {
            Assert.Contains(Cause, failure.Message, StringComparison.Ordinal);
        }

        Assert.Equal(rig.LostSum, await rig.SumOfDirectoryAsync(outsider.Name));
    }

    // Waits until the lost servers have had their effect: they have a stable leader of their own, or each has stopped
    // or no longer campaigns. The recovered server must have its writes all the while, and accept more.
    private static async Task RequireWritesBesideAsync(RecoveryRig rig, ServerHost recovered, ServerHost[] lost)
    {
        Dictionary<(string Name, Term Term, RaftRole Role), int> firstCounts = [];
        await Wait.UntilAsync(
            async () =>
            {
                RequireRunning(recovered);
                ServerStatus status = recovered.Status;
                Assert.True(status.Leader.IsNone || status.Configuration.Contains(status.Leader), "it follows a non-member");
                await CheckReadAsync(rig, recovered);
                return lost.Any(IsStableLeader) || lost.All(server => server.Completion.IsCompleted || IsStableOutsider(server));
            },
            "the lost servers to have a stable leader, to stop, or to stay out");
        Assert.Equal(rig.RecoveredSum, await TestBed.SumAsync(recovered));
        await rig.WriteKeptAsync(recovered, times: 1);
        Assert.Equal(rig.RecoveredSum, await TestBed.SumAsync(recovered));

        bool IsStableLeader(ServerHost server) =>
            server.Status is { Role: RaftRole.Leader } status && MessagesInRole(server, status) >= MessagesOfStableLeader;

        bool IsStableOutsider(ServerHost server) =>
            server.Status is { Leader.IsNone: true } status && MessagesInRole(server, status) >= MessagesWithoutCampaign;

        // Counts the messages to the recovered server since a server was first seen with this term and role.
        int MessagesInRole(ServerHost server, ServerStatus status)
        {
            (string, Term, RaftRole) key = (server.Name, status.Term, status.Role);
            firstCounts.TryAdd(key, rig.MessagesFrom(server));
            return rig.MessagesFrom(server) - firstCounts[key];
        }
    }

    private static void RequireRunning(ServerHost server) => Assert.False(server.Completion.IsCompleted, FailureOf(server));

    private static string FailureOf(ServerHost server) =>
        $"{server.Name} has stopped or is refused\n{TestReport.Current.Describe()}";
}
