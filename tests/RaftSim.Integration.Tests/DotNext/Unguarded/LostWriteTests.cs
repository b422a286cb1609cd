namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// Shows each way in which DotNext alone loses an acknowledged write, and so the reason for each guard in the engine's DESIGN.md.
/// These tests pass while DotNext has the defect. One that fails with a new version says which guard can go.
/// </summary>
public sealed class LostWriteTests
{
    private const string Earlier = "an earlier write";
    private const string Lost = "the acknowledged write";

    // A round ends when a majority has acknowledged any entry of the term, and commits the median of only those responses.
    [Fact]
    public Task A_round_with_a_snapshot_commits_without_a_majority() => AssertLossAsync(
        members: 5,
        "AuditTrail.CommitAsync can commit the index of a leader's round once that is durable, and needs no _follows",
        static async cluster =>
        {
            await cluster[1].ElectAsync();
            Array.ForEach([2, 3, 4, 5], id => cluster.Link(1, id).HoldFrom(Earlier));
            Task earlier = cluster[1].WriteAsync(Earlier);
            PendingRequest missed = await cluster.Link(1, 3).NextAsync();
            Task lost = await cluster[1].BeginWriteAsync(Lost);
            await cluster.Link(1, 2).DeliverNextAsync();
            await cluster.Link(1, 4).DeliverNextAsync();
            await earlier;

            // A compaction would wait for the held requests, and block all others. Both writes are on the leader's disk.
            await cluster[1].StallDiskAsync();
            cluster[1].Machine.TakeSnapshot();

            // In the next round, server 2 gets the write, and server 3 only the snapshot before it.
            missed.Fail();
            await cluster.Link(1, 2).DeliverNextAsync();
            await cluster.Link(1, 3).DeliverNextAsync();
            await lost;

            cluster.Isolate(1);
            cluster.Isolate(2);
            await cluster[4].ElectAsync();
            return cluster[4];
        });

    [Fact]
    public Task An_orderly_close_commits_a_part_of_an_entry() => AssertLossAsync(
        members: 3,
        "DeadlineStream need not turn the end of a connection into an error, unless DotNext still skips an entry forever there",
        static async cluster =>
        {
            await cluster[1].ElectAsync();
            cluster.Link(1, 3).HoldFrom(Lost);
            await cluster[1].WriteAsync(Lost);

            // The retry says that the write is committed, so no later request replaces it.
            (await cluster.Link(1, 3).NextAsync()).Fail();
            await (await cluster.Link(1, 3).NextAsync()).CloseWithinAsync(Lost);
            await cluster.Link(1, 3).DeliverNextAsync();

            cluster.Isolate(1);
            await cluster[3].ElectAsync();
            return cluster[3];
        });

    // The commit index is lost with the end of a request here. On RaftSim's log, a crash can lose it.
    [Fact]
    public Task A_candidate_uses_old_members_after_missed_commits() => AssertLossAsync(
        members: 3,
        "NodeLog need not commit LoggedMembership.ProvenCommit, provided that DotNext uses a member list before its commit",
        static async cluster =>
        {
            await cluster[1].ElectAsync();
            await cluster[3].WaitForCommitAsync(cluster[1].LastIndex);
            cluster.Link(1, 3).Break();
            PendingRequest withBothLists = await AddTwoMembersAndWriteAsync(cluster);
            await withBothLists.ResetWithinAsync(Lost);

            cluster.Isolate(1);
            await cluster[3].ElectAsync();
            return cluster[3];
        });

    // The state machine delays the lists here. On RaftSim's log, only DotNext's task that takes a stored list into use does.
    [Fact]
    public Task A_candidate_uses_old_members_until_it_applies_new_ones() => AssertLossAsync(
        members: 3,
        "AuditTrail need not check UsesStoredMembers, provided that a DotNext candidate waits until it uses the stored list",
        static async cluster =>
        {
            await cluster[1].ElectAsync();
            cluster[3].Machine.StallApplying();
            await cluster[1].WriteAsync(Earlier);
            await AddTwoMembersAndWriteAsync(cluster);

            cluster.Isolate(1);
            await cluster[3].ElectAsync();
            return cluster[3];
        });

    [Fact]
    public Task A_follower_acknowledges_before_it_syncs() => AssertLossAsync(
        members: 3,
        "only its row in DESIGN.md can go: AuditTrail replaces DotNext's log, and must still wait for the sync",
        static async cluster =>
        {
            cluster.Link(1, 3).Break();
            await cluster[1].ElectAsync();
            await cluster[2].WaitForCommitAsync(cluster[1].LastIndex);
            await cluster[2].StallDiskAsync();
            await cluster[1].WriteAsync(Lost);

            cluster.Isolate(1);
            await cluster.CrashAndRestartAsync(2);
            await cluster[2].ElectAsync();
            return cluster[2];
        });

    [Fact]
    public Task A_delayed_request_truncates_acknowledged_entries() => AssertLossAsync(
        members: 3,
        "only its row in DESIGN.md can go: NodeLog replaces DotNext's log, and must still truncate only on a conflict",
        static async cluster =>
        {
            cluster.Link(1, 3).Break();
            await cluster[1].ElectAsync();
            cluster.Link(1, 2).HoldFrom(Earlier);
            cluster.Link(1, 3).HoldFrom(Earlier);
            Task earlier = cluster[1].WriteAsync(Earlier);
            PendingRequest delayed = await cluster.Link(1, 2).NextAsync();
            Task lost = await cluster[1].BeginWriteAsync(Lost);

            // Server 3 is behind, and rejects its request. So this round commits nothing, but the leader stays.
            delayed.Fail();
            await cluster.Link(1, 3).DeliverNextAsync();
            await cluster.Link(1, 2).DeliverNextAsync();
            await Task.WhenAll(earlier, lost);
            await delayed.DeliverAsync();

            cluster.Isolate(1);
            await cluster[2].ElectAsync();
            return cluster[2];
        });

    // Servers 1, 4 and 5 commit the write. Servers 2 and 3 lack it, and are a majority of the first members.
    // Returns the request that would bring it to server 3.
    private static async Task<PendingRequest> AddTwoMembersAndWriteAsync(UnguardedCluster cluster)
    {
        await cluster[1].AddAsync(await cluster.StartAsync(4));
        await cluster[1].AddAsync(await cluster.StartAsync(5));
        cluster.Link(1, 2).HoldFrom(Lost);
        cluster.Link(1, 3).HoldFrom(Lost);
        await cluster[1].WriteAsync(Lost);
        return await cluster.Link(1, 3).NextAsync();
    }

    // In a scenario, server 1 acknowledges the write as its last entry. The scenario returns the next leader.
    private static async Task AssertLossAsync(int members, string ifFixed, Func<UnguardedCluster, Task<UnguardedServer>> scenario)
    {
        string advice = $"If DotNext has fixed this, {ifFixed}.";
        await using UnguardedCluster cluster = new(members);
        await cluster.StartAsync();
        try
        {
            UnguardedServer nextLeader = await scenario(cluster);
            long index = cluster[1].LastIndex;

            Assert.Equal(Lost, await cluster[1].ReadCommittedAsync(index));
            Assert.True(await nextLeader.ReadCommittedAsync(index) != Lost, $"The write has survived. {advice}");
        }
        catch (WaitTimeoutException e)
        {
            // A correct leader may never acknowledge the write, and a correct candidate may never win.
            Assert.Fail($"A step did not happen. {advice}\n{e}");
        }
    }
}
