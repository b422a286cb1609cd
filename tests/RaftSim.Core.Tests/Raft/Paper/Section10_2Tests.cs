using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>Dissertation §10.2: writing to the disk in parallel, batching and pipelining.</summary>
public sealed class Section10_2Tests
{
    // A leader sends entries while its own disk still writes them, and counts itself only after the write is
    // complete. §10.2.1.
    [Fact]
    public void A_leader_writes_and_sends_in_parallel()
    {
        TestServer leader = Replicating();

        leader.Propose(1);
        Assert.Equal(2, leader.TakeSent().Length);
        Assert.Equal(2UL, leader.Status.DurableIndex.Value);

        leader.Step(SingleServer.AppendReply(2, 2, 3));
        Assert.Equal(2UL, leader.Status.Commit.Value);
        leader.CompleteWrites();
        Assert.Equal(3UL, leader.Status.Commit.Value);
    }

    // An entry can be committed and applied before it is on the leader's own disk, because a majority of the
    // others suffices. §10.2.1.
    [Fact]
    public void An_entry_commits_without_the_leaders_disk()
    {
        TestServer leader = Replicating();
        leader.Propose(1);

        leader.Step(SingleServer.AppendReply(2, 2, 3));
        leader.Step(SingleServer.AppendReply(3, 2, 3));

        Assert.Equal((3UL, 2UL), (leader.Status.Commit.Value, leader.Status.DurableIndex.Value));
        Assert.Equal(3UL, leader.Committed[^1].Index.Value);
    }

    // A leader sends Appends without waiting for answers until the window is full, and answers free the window
    // again. §10.2.1.
    [Fact]
    public void Appends_are_pipelined_within_a_window()
    {
        TestServer leader = Replicating(o => o with { InflightAppendsMax = 3 });
        for (byte i = 0; i < 5; i++)
        {
            leader.Propose(i);
        }

        RaftMessage[] sent = [.. leader.TakeSent().Where(m => m.To == TestCluster.Id(2))];
        Assert.Equal([2UL, 3UL, 4UL], sent.Select(m => m.Index.Value));

        leader.Step(SingleServer.AppendReply(2, 2, 4));
        Assert.Equal([5UL], leader.TakeSent().Where(m => m.To == TestCluster.Id(2)).Select(m => m.Index.Value));
    }

    // Proposals of one event loop iteration share one Append and one write. §10.2.2, batching.
    [Fact]
    public void Proposals_of_one_iteration_share_an_append_and_a_write()
    {
        TestServer leader = Replicating();
        for (byte i = 0; i < 10; i++)
        {
            leader.Node.Propose([new Proposal(new[] { i }), new Proposal(new[] { i })], leader.Now);
        }

        leader.Pump();

        AssertEach(leader.TakeSent(), m => Assert.Equal(20, m.Entries.Length));
        Assert.Equal(1, leader.WritesUnderWay);
    }

    // The size of an Append is limited by entries and by bytes, but it always has room for one entry. §10.2.2.
    [Theory]
    [InlineData(4, 1 << 20, new[] { 4, 4, 2 })]
    [InlineData(100, 25, new[] { 2, 2, 2, 2, 2 })]
    [InlineData(100, 3, new[] { 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 })]
    public void Appends_are_bounded_by_entries_and_bytes(int entriesMax, int bytesMax, int[] expected)
    {
        TestServer leader = Replicating(o => o with { AppendEntriesMax = entriesMax, AppendBytesMax = bytesMax });
        leader.Node.Propose(Enumerable.Repeat(new Proposal(new byte[10]), 10).ToArray(), leader.Now);
        leader.Pump();

        Assert.Equal(expected, leader.TakeSent().Where(m => m.To == TestCluster.Id(2)).Select(m => m.Entries.Length));
    }

    [Fact]
    public void Too_many_waiting_entries_are_refused()
    {
        TestServer leader = Replicating(o => o with { UncommittedEntriesMax = 3 });
        Assert.True(leader.Propose(1).IsAccepted);
        Assert.Equal(ProposeResult.Busy, leader.Node.Propose(new Proposal[3], leader.Now).Result);
        Assert.True(leader.Node.Propose(new Proposal[2], leader.Now).IsAccepted);
        Assert.Equal(ProposeResult.Busy, leader.Propose(1).Result);
        Assert.Equal(5UL, leader.Status.LastIndex.Value);

        leader.Step(SingleServer.AppendReply(2, 2, 5));
        leader.Flush();
        Assert.True(leader.Propose(1).IsAccepted);
    }

    [Fact]
    public void Too_many_waiting_bytes_are_refused()
    {
        TestServer leader = Replicating();
        Proposal[] large = [new(new byte[Limits.CommandBytesMax])];
        Assert.True(leader.Node.Propose(large, leader.Now).IsAccepted);
        leader.Pump();
        int accepted = Enumerable.Range(0, 2_000).Count(_ => leader.Node.Propose(large, leader.Now).IsAccepted);
        Assert.Equal(1_023, accepted);
        Assert.Equal(ProposeResult.Busy, leader.Node.Propose(large, leader.Now).Result);

        leader.Step(SingleServer.AppendReply(2, 2, 3));
        leader.Flush();
        Assert.True(leader.Node.Propose(large, leader.Now).IsAccepted);
        Assert.Equal(ProposeResult.Busy, leader.Node.Propose(large, leader.Now).Result);
    }

    [Fact]
    public void Overwritten_commands_no_longer_wait()
    {
        TestServer server = Replicating();
        Proposal[] large = [.. Enumerable.Repeat(new Proposal(new byte[Limits.CommandBytesMax]), 1_024)];
        Assert.True(server.Node.Propose(large, server.Now).IsAccepted);
        Assert.Equal(ProposeResult.Busy, server.Propose(1).Result);

        server.Step(SingleServer.Append(from: 2, term: 3, index: 2, logTerm: 2, commit: 2, terms: [3]));
        server.Flush();
        server.TickToDeadline();
        server.Step(SingleServer.PreVoteReply(server, 2, 4));
        server.Flush();
        server.Step(SingleServer.VoteReply(2, 4));
        server.Flush();
        Assert.Equal(4UL, server.Status.LastIndex.Value);
        Assert.True(server.Propose(1).IsAccepted);
    }

    // Entries that are committed, but not applied yet, count towards that limit. Otherwise a slow state machine would fill
    // the memory.
    [Fact]
    public void Entries_that_wait_for_the_state_machine_count()
    {
        TestServer leader = Replicating(o => o with { UncommittedEntriesMax = 3 });
        Assert.True(leader.Node.Propose(new Proposal[3], leader.Now).IsAccepted);
        leader.Pump();
        leader.Flush();
        leader.Node.Step(SingleServer.AppendReply(2, 2, 5), leader.Now);
        Assert.True(leader.Node.TryTakeReady(out Ready ready));
        Assert.Equal(3, ready.Committed.ToArray().Sum(static slice => slice.Length));
        Assert.Equal(ProposeResult.Busy, leader.Node.Propose(new Proposal[1], leader.Now).Result);

        leader.Node.Applied(new(5), leader.Now);
        Assert.True(leader.Node.Propose(new Proposal[3], leader.Now).IsAccepted);
    }

    // A leader stops sending entries to an unreachable server, and resumes at the next message from it. §10.2.1.
    [Fact]
    public void An_unreachable_server_is_probed_after_its_next_sign_of_life()
    {
        TestServer leader = Replicating();
        leader.Node.ReportUnreachable(TestCluster.Id(2), leader.Now);
        leader.Node.ReportUnreachable(TestCluster.Id(9), leader.Now);
        leader.Propose(1);
        leader.Propose(2);
        Assert.Equal(ProgressState.Probe, leader.Node.GetProgress()[0].State);
        Assert.DoesNotContain(leader.TakeSent(), m => m.To == TestCluster.Id(2));

        leader.Step(SingleServer.HeartbeatReply(2, 2));
        RaftMessage probe = Assert.Single(leader.TakeSent());
        Assert.Equal((RaftMessageKind.Append, 2UL, 0), (probe.Kind, probe.Index.Value, probe.Entries.Length));

        leader.Step(SingleServer.AppendReply(2, 2, 2));
        Assert.Equal(2, Assert.Single(leader.TakeSent()).Entries.Length);
    }

    private static TestServer Replicating(Func<RaftOptions, RaftOptions>? configure = null)
    {
        TestServer server = SingleServer.Follower(configure: configure);
        server.TickToDeadline();
        server.Step(SingleServer.PreVoteReply(server, 2, 2));
        server.Flush();
        server.Step(SingleServer.VoteReply(2, 2));
        server.Flush();
        server.Step(SingleServer.AppendReply(2, 2, 2));
        server.Step(SingleServer.AppendReply(3, 2, 2));
        server.TakeSent();
        Assert.Equal(2UL, server.Status.Commit.Value);
        return server;
    }

    // A leader that saves messages sends the commit index with the next heartbeat, and immediately to a server that
    // waits for it. §10.2.
    [Fact]
    public void A_commit_index_can_wait_for_the_next_heartbeat()
    {
        TestCluster cluster = new(voters: 3, configure: options => options with { PiggybacksCommit = true });
        TestServer leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Settle();
        LogIndex commit = leader.Status.Commit;
        Assert.True(cluster[2].Status.Commit < commit);

        leader.Node.AnnounceCommit(TestCluster.Id(2));
        leader.Tick(leader.Now);
        cluster.Settle();
        Assert.Equal(commit, cluster[2].Status.Commit);
        Assert.True(cluster[3].Status.Commit < commit);

        cluster.Run(TestCluster.HeartbeatInterval);
        Assert.Equal(commit, cluster[3].Status.Commit);
    }
}
