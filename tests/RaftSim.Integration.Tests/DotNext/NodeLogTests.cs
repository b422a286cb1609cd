using System.Reflection;
using System.Runtime.CompilerServices;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests Raft's rules in <see cref="NodeLog"/>, as DotNext calls it through <see cref="AuditTrail"/>.</summary>
[Deterministic]
public sealed class NodeLogTests
{
    // The log has the terms 1, 1, 2, 2, and its first entry is committed.
    [Theory]
    [InlineData(1, new long[] { 1, 1, 2 }, new long[] { 1, 1, 2, 2 })]
    [InlineData(4, new long[] { 2 }, new long[] { 1, 1, 2, 2 })]
    [InlineData(3, new long[0], new long[] { 1, 1, 2, 2 })]
    [InlineData(1, new long[] { 1, 3 }, new long[] { 1, 3 })]
    [InlineData(2, new long[] { 1, 1 }, new long[] { 1, 1, 1 })]
    [InlineData(4, new long[] { 3 }, new long[] { 1, 1, 2, 3 })]
    [InlineData(3, new long[] { 2, 2, 3 }, new long[] { 1, 1, 2, 2, 3 })]
    public async Task A_log_is_truncated_exactly_at_the_first_conflict(long index, long[] received, long[] expected)
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, 1, 1, 2, 2);
        host.Log.CommitAsFollower(1);

        await host.ReceiveAsync(index, received);

        Assert.Equal((expected[^1], expected.Length), (host.Log.LastTerm, host.Log.DurableIndex));
        await host.CrashAsync();
        Assert.Equal(expected, host.Terms());
    }

    // The log has the terms 1, 1, 2, 2, and three entries are committed.
    [Theory]
    [InlineData(2, true)]
    [InlineData(3, true)]
    [InlineData(4, false)]
    public async Task The_entries_of_a_recovery_replace_only_uncommitted_ones(long index, bool isRefused)
    {
        const long Recovered = (long)RecoveryTerms.Gap + 2;
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, 1, 1, 2, 2);
        host.Log.CommitAsFollower(3);
        host.Log.SetHardState(Recovered, default);
        Assert.True(host.Log.LacksRecovery);

        Exception? error = await Record.ExceptionAsync(() => host.ReceiveAsync(index, Recovered, Recovered, Recovered));

        Assert.Equal((isRefused, isRefused), (error is IOException, host.Log.HasReplacedEntries));
        Assert.Equal(isRefused ? 2 : Recovered, host.Log.TermAt(4));
        Assert.Equal(isRefused, host.Log.LacksRecovery);
    }

    // Both logs were recovered after their first entry, with different terms. This one has two survivors.
    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task A_second_recovery_of_an_equal_log_is_accepted_with_the_same_survivors(int survivors, bool isRefused)
    {
        const long Own = (long)RecoveryTerms.Gap + 2;
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, [Command(1), .. Recovery(2, Own)]);
        host.Log.CommitAsFollower(3);
        host.Log.SetHardState(Own + 9, default);

        BufferedEntry[] received = [.. Recovery(survivors, Own + 8), Command(Own + 9)];
        Exception? error = await Record.ExceptionAsync(() => host.ReceiveAsync(2, received));

        Assert.Equal((isRefused, isRefused ? 3 : 4), (error is IOException, host.Log.LastEntryIndex));

        static BufferedEntry[] Recovery(int voters, long term) =>
        [
            EntryOf(MembersOf([.. Enumerable.Range(1, voters)]), term),
            EntryOf(NamedConfiguration.Decode(ConfigurationOf(voters).Payload), term),
        ];
    }

    [Fact]
    public async Task A_message_that_is_cut_off_changes_nothing()
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, 1, 1, 1);
        await using TruncatedMessage<BufferedEntry> message = new([Command(2)]);

        await Assert.ThrowsAsync<IOException>(async () => await host.Node.Trail.AppendAsync(message, 2, skipCommitted: true));

        Assert.Equal([1, 1, 1], host.Terms());
        Assert.False(host.Write());
    }

    // The budget allows one entry in a batch. The requests are the original, its duplicates, and heartbeats.
    [Fact]
    public async Task Entries_are_acknowledged_only_when_their_last_batch_is_durable()
    {
        await using EngineHost host = WithNode(static options => options with { LogMemoryBytes = 1_000 });
        List<Task> requests = [];
        for (int batch = 0; batch < 3; batch++)
        {
            host.CompleteWrites();
            requests.AddRange(host.AppendAsync(1, Command(1), Command(1), Command(1)), host.AppendAsync(4));
            Assert.True(host.Write());
            AssertEach([.. requests, host.AppendAsync(4)], static request => Assert.False(request.IsCompleted));
        }

        await host.SyncAsync(Task.WhenAll(requests));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Entries_that_are_replaced_before_or_during_their_write_do_not_count_for_the_new_ones(bool isWriting)
    {
        await using EngineHost host = WithNode();
        _ = host.AppendAsync(1, Command(1), Command(1), Command(1));
        if (isWriting)
        {
            host.Write();
        }

        Task replacement = host.AppendAsync(2, Command(2));

        host.CompleteWrites();

        Assert.Equal((isWriting ? 1 : 0, false), (host.Log.DurableIndex, host.AppendAsync(3).IsCompleted));
        await host.SyncAsync(replacement);
        await host.CrashAsync();
        Assert.Equal([1, 2], host.Terms());
    }

    [Theory]
    [InlineData("heartbeat", 5, true)]
    [InlineData("vote", 5, false)]
    [InlineData("campaign", 6, false)]
    public async Task A_response_or_a_campaign_waits_until_term_and_vote_are_durable(string call, long term, bool mayVoteAgain)
    {
        await using EngineHost host = WithNode();
        ClusterMemberId candidate = ClusterMemberId.FromEndPoint(MemberList.EndPointOf(NameOf(2)));
        host.Log.SetHardState(5, default);
        host.Write();

        Task pending = call switch
        {
            "heartbeat" => host.AppendAsync(1),
            "vote" => host.Node.Trail.UpdateVotedForAsync(candidate, CancellationToken.None).AsTask(),
            _ => host.Node.Trail.IncrementTermAsync(candidate, CancellationToken.None).AsTask(),
        };

        Assert.False(pending.IsCompleted);
        await host.SyncAsync(pending);
        await host.CrashAsync();
        IPersistentState stored = host.Node.Trail;
        Assert.Equal((term, true, mayVoteAgain), (stored.Term, stored.IsVotedFor(candidate), stored.IsVotedFor(default)));
    }

    [Fact]
    public async Task A_new_term_is_written_with_the_vote_that_follows_or_after_a_full_tick()
    {
        await using EngineHost host = WithNode();
        await host.Node.Trail.UpdateTermAsync(5, resetLastVote: true, CancellationToken.None);
        Assert.False(host.Write());
        Task vote = host.Node.Trail.UpdateVotedForAsync(default, CancellationToken.None).AsTask();
        Assert.True(host.Write());
        await host.SyncAsync(vote);

        await host.Node.Trail.UpdateTermAsync(6, resetLastVote: true, CancellationToken.None);
        host.Log.Tick();
        Assert.False(host.Write());
        host.Log.Tick();
        Assert.True(host.Write());
    }

    [Theory]
    [InlineData(1, 1, 1, true)]
    [InlineData(1, 1, 2, false)]
    [InlineData(1, 2, 1, false)]
    [InlineData(1, 2, 2, false)]
    [InlineData(0, 1, 1, false)]
    public async Task A_server_appends_and_sends_only_in_a_current_term_that_it_won(int won, int current, int term, bool leads)
    {
        await using EngineHost host = WithNode();
        host.Lead(won);
        host.Log.SetHardState(current, default);

        LogIndex first = host.Log.AppendAsLeader(new((ulong)term), EntryKind.Command, new Proposal[2]);

        Assert.Equal(leads ? (1UL, 2L, 1L) : default, (first.Value, host.Log.LastEntryIndex, host.Log.LastTerm));
        Assert.Equal(!leads, Record.Exception(() => host.Log.ReadAsLeader(term, 1, 0)) is OperationCanceledException);
    }

    // Figure 8 of the Raft paper. The leader's own copy of its entry counts only once it is durable.
    [Fact]
    public async Task A_leader_commits_only_an_entry_of_its_term_that_a_majority_has_on_disk()
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, 1, 2);
        (MemberReplicators all, StubMember second, _) = StubMember.Follow(host, term: 4);
        await Task.WhenAll(second.SendAsync(from: 1), second.RespondAsync(term: 4));
        Assert.Equal((2, 0), (all.MajorityIndex, host.Log.LastCommittedEntryIndex));

        host.Log.AppendAsLeader(new(4), EntryKind.Noop, default(Proposal));
        host.Write();
        await Task.WhenAll(second.SendAsync(from: 3), second.RespondAsync(term: 4));
        Assert.Equal(0, host.Log.LastCommittedEntryIndex);

        host.CompleteWrites();
        Assert.Equal((true, 3), (host.Log.CommitAsLeader(all), host.Log.LastCommittedEntryIndex));
    }

    [Fact]
    public async Task The_commit_index_of_DotNext_counts_only_on_a_follower()
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, 1, 1);
        await host.Node.Trail.CommitAsync(1, CancellationToken.None);
        await host.SyncAsync(host.Node.Trail.IncrementTermAsync(default, CancellationToken.None).AsTask());
        host.Log.RecordElection(1);

        await host.Node.Trail.CommitAsync(2, CancellationToken.None);

        Assert.Equal(1, host.Log.LastCommittedEntryIndex);
    }

    [Fact]
    public async Task The_stored_commit_index_ends_with_its_batch_and_is_written_once_when_the_log_is_idle()
    {
        await using EngineHost host = WithNode(static options => options with { LogMemoryBytes = 1_000 });
        _ = host.AppendAsync(1, Command(1), Command(1));
        host.Log.CommitAsFollower(2);
        host.Write();
        host.CompleteWrites();
        await host.CrashAsync();
        Assert.Equal((1, 1), (host.Log.LastEntryIndex, host.Log.LastCommittedEntryIndex));

        await host.ReceiveAsync(2, 1);
        host.Log.CommitAsFollower(2);
        foreach (bool writes in (bool[])[false, true, false])
        {
            host.Log.Tick();
            Assert.Equal(writes, host.Write());
            host.CompleteWrites();
        }

        await host.CrashAsync();
        Assert.Equal(2, host.Log.LastCommittedEntryIndex);
    }

    [Fact]
    public async Task A_skip_is_delivered_only_when_its_commit_is_durable()
    {
        await using EngineHost host = WithNode();
        SkipCommand skip = new(new(new(1), Checksum: 7, WakeAt: null)) { Id = default, Time = default };
        await host.ReceiveAsync(1, Command(1), Command(1) with { Content = WireCodec.EncodeCommand(skip) });

        host.Log.CommitAsFollower(2);

        Assert.True(host.Log.ReadCommitted(new(1)).IsEmpty);
        host.Sync();
        await host.CrashAsync();
        Assert.Equal(2, host.Log.ReadCommitted(new(1)).Length);
    }

    // The base class is not initialized, so a member that a new version of DotNext adds would fail at run time.
    [Fact]
    public void Only_ConfigurationStorage_is_inherited_from_the_log_of_DotNext() => Assert.Equal(
        ["get_ConfigurationStorage", "set_ConfigurationStorage"],
        typeof(IPersistentState).GetInterfaces().Append(typeof(IPersistentState))
            .SelectMany(static contract => typeof(AuditTrail).GetInterfaceMap(contract).TargetMethods)
            .Where(static method => method is { DeclaringType.IsInterface: false } && method.DeclaringType != typeof(AuditTrail))
            .Select(static method => method.Name.Split('.')[^1]).Order(StringComparer.Ordinal));

    [Fact]
    public void The_engine_has_no_accessor_for_a_private_member() => Assert.DoesNotContain(
        typeof(AuditTrail).Assembly.DefinedTypes.SelectMany(static type => type.DeclaredMethods),
        static method => method.IsDefined(typeof(UnsafeAccessorAttribute)));
}
