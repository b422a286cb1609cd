using RaftSim.Server;
using RaftSim.Storage;
using static RaftSim.Simulation.Tests.Scripts.ProbedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Lets a follower fetch a snapshot (docs/internals/RAFT.md). Retries hide most bugs, so scripts count the requests for chunks
/// and the time.
/// </summary>
public sealed class FetchScriptTests
{
    private const int Follower = 2;
    private const int Window = 32;

    private static ProbedCluster Lagging(Prng random, Func<int, ServerOptions, ServerOptions>? change = null)
    {
        ProbedCluster cluster = new(random, 3, change);
        cluster.LeaveBehind(Follower);
        return cluster;
    }

    private static void AwaitRequest(ProbedCluster cluster, ulong chunk) =>
        cluster.Await(() => cluster.Asked.Contains(chunk), Soon, $"chunk {chunk} is not asked for");

    private static void RequireAsked(ProbedCluster cluster, params ulong[] again) => Assert.True(
        cluster.Asked.Order().SequenceEqual(
            Enumerable.Range(0, (int)cluster.Stored(0)!.Chunks).Select(static chunk => (ulong)chunk).Concat(again).Order()),
        $"the follower asks for the chunks {string.Join(' ', cluster.Asked)}");

    // Each chunk is asked for once. The first chunk comes alone, and then a window at a time.
    [Theory]
    [Seeds]
    public void A_snapshot_is_fetched_over_a_long_distance(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = Lagging(random);
        Duration delay = Duration.Milliseconds(400);
        cluster.OnChunks(_ => Verdict.Delay(delay));
        cluster.Start(Follower);
        AwaitRequest(cluster, 0);
        cluster.World.RunFor(delay * 3 / 2);
        Assert.True(cluster.Asked.Count == 1 + Window, $"{cluster.Asked.Count - 1} chunks are under way at once");
        cluster.Await(() => cluster.Fetched(Follower) == 1, delay * 2, "the snapshot is not fetched");
        cluster.RequireCaughtUp(Soon);
        RequireAsked(cluster);
        SnapshotReading stored = cluster.Stored(0)!;
        string size = $": {stored.Bytes} bytes";
        Assert.True(NonEmpty(cluster.Events(0, EventAction.TakeSnapshot, EventPhase.Done))
            .Concat(NonEmpty(cluster.Events(Follower, EventAction.FetchSnapshot, EventPhase.Done)))
            .All(raised => raised.Text.EndsWith(size, StringComparison.Ordinal)), "an event has the wrong size of a snapshot");
        RequireRestore(RestoreReason.Leader);
        cluster.Start(Follower);
        cluster.RequireCaughtUp(Soon);
        RequireRestore(RestoreReason.Start);

        void RequireRestore(RestoreReason reason) => Assert.True(
            cluster[Follower].Restores.SequenceEqual([(stored.Snapshot.Last.Index, reason)]),
            $"the state machine does not learn of one restore for the reason {reason}");
    }

    // Only that chunk is asked for again, after an election timeout. Offers and copies of other chunks change nothing.
    [Theory]
    [Seeds]
    public void A_chunk_is_lost_or_corrupt(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = Lagging(random);
        ulong last = cluster.Stored(0)!.Chunks - 1, lost = random.OneOf(0UL, 1UL, 9UL, last);
        List<Envelope> sent = [];
        cluster.World.Network.Rule = (_, _, envelope) =>
        {
            SnapshotChunk? chunk =
                envelope.Message.Kind == ServerMessageKind.SnapshotChunk ? (SnapshotChunk)envelope.Message.Body! : null;
            sent.AddRange(chunk is null ? [] : [envelope]);
            return chunk?.Number == lost ? Verdict.Drop : Verdict.Keep;
        };
        cluster.Start(Follower);
        AwaitRequest(cluster, lost);
        cluster.World.RunFor(Soon / 4);
        cluster.World.Network.Rule = null;
        foreach (Envelope envelope in sent)
        {
            var chunk = (SnapshotChunk)envelope.Message.Body!;
            byte[] bytes = chunk.Bytes.ToArray();
            bytes = chunk.Number != lost ? bytes : [.. bytes[..^random.Within(0, 1)], (byte)(bytes[^1] ^ 1)];
            ServerMessage copy = ServerMessage.Of(chunk with { Bytes = bytes });
            cluster.World.Network.Transport(0).TrySend(envelope with { Message = copy });
        }

        cluster.AwaitAfter(Second, () => cluster.Asked.Count(chunk => chunk == lost) > 1, "a chunk is asked for again");
        cluster.RequireCaughtUp(Soon);
        RequireAsked(cluster, lost);
    }

    // After ten election timeouts without a new chunk, the follower deletes its file and starts again.
    [Theory]
    [Seeds]
    public void The_rest_of_a_snapshot_does_not_arrive(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = Lagging(random);
        cluster.OnChunks(static chunk => chunk.Number < 5 ? Verdict.Keep : Verdict.Drop);
        cluster.Start(Follower);
        AwaitRequest(cluster, 5);
        cluster.World.RunFor(Soon);
        Assert.True(!cluster.World.RunUntil(() => !cluster.HasUnfinished(Follower), Second * 9), "a fetch is given up too soon");
        cluster.Await(() => !cluster.HasUnfinished(Follower), Second * 2, "a fetch is not given up");
        int requests = cluster.Asked.Count(static chunk => chunk == 5);
        Assert.True(requests is >= 9 and <= 11, $"a missing chunk is asked for {requests} times");
        cluster.RequireCaughtUp(Second + Soon);
    }

    // A fetch continues where it can. Server 3 has fetched the same snapshot, so the fetch continues. Server 1 has taken
    // its own, so it starts again.
    [Theory]
    [Seeds]
    public void Leadership_moves_during_a_fetch(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 5);
        cluster.LeaveBehind(Follower, 3);
        cluster.Start(3);
        cluster.RequireCaughtUp(Soon);
        cluster.Asked.Clear();
        ulong missing = random.OneOf(0UL, 5UL, 5UL);
        cluster.OnChunks(chunk => chunk.Number < missing ? Verdict.Keep : Verdict.Drop);
        cluster.Start(Follower);
        AwaitRequest(cluster, missing);
        cluster.World.RunFor(Soon / 4);
        cluster.World.Network.Rule = null;
        cluster.Asked.Clear();
        int leader = random.OneOf(1, 3);
        cluster.Transfer(leader);
        cluster.RequireCaughtUp(leader == 3 || missing == 0 ? Soon : Second + Soon);
        Assert.True(leader == 1 || cluster.Asked.Min() == missing,
            "a fetch starts again although the new leader has the same snapshot");
    }

    [Theory]
    [Seeds]
    public void A_disk_is_too_full_for_a_fetch(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = Lagging(random);
        ulong chunk = random.OneOf(0UL, 40UL);
        cluster.Start(Follower);
        AwaitRequest(cluster, chunk);
        cluster.World.FillDisk(Follower, true);
        cluster.Await(() => Failures() == 1, Soon, "a full disk is not reported");
        cluster.World.RunFor(Soon / 4);
        Assert.True(!cluster.HasUnfinished(Follower), "the file of a failed fetch stays");
        cluster.World.FillDisk(Follower, false);
        cluster.Asked.Clear();
        Assert.True(!cluster.World.RunUntil(() => cluster.Asked.Count > 0, Second - Soon), "a full disk is tried again at once");
        cluster.RequireCaughtUp(Second + (Soon * 2));
        Assert.True(Failures() == 1, "a full disk is reported again");

        int Failures() => cluster.Events(Follower, EventAction.FetchSnapshot, EventPhase.Failed, ReasonCode.DiskFull).Length;
    }

    // A snapshot that is no longer needed is not restored. Server 1 keeps its log, so the follower gets entries from it
    // while it still fetches or loads the snapshot.
    [Theory]
    [Seeds]
    public void Entries_overtake_a_fetched_snapshot(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster =
            Lagging(random, static (server, options) => options with { TrailingEntries = server == 1 ? 99UL : 0 });
        bool isLoading = random.Chance(2, 3);
        cluster.World.At(Follower).ApplyMean = isLoading ? Duration.Milliseconds(20) : default;
        cluster.OnChunks(chunk => isLoading || chunk.Number < 5 ? Verdict.Keep : Verdict.Drop);
        cluster.Start(Follower);
        cluster.Await(() => isLoading ? cluster[Follower].OpenParts > 0 : cluster.HasUnfinished(Follower), Second,
            "nothing is fetched");
        cluster.Transfer(1);
        cluster.Await(() => cluster.Status(Follower).Commit > cluster.Status(0).Snapshot.Index, Soon, "no entries arrive");
        cluster.World.At(Follower).ApplyMean = default;
        cluster.Await(() => cluster.Status(Follower).Snapshot.Index > LogIndex.Zero, Second * 2, "the follower has no snapshot");
        cluster.RequireCaughtUp(Soon);
        Assert.True(cluster[Follower].Restores is [] && cluster.Taken(Follower) == (isLoading ? 0 : 1),
            "the follower restores a snapshot that it no longer needs, or does not keep it");
        int taken = cluster.Taken(Follower);
        cluster.WriteUntil(() => cluster.Taken(Follower) > taken, 2 * Every, "the follower takes no further snapshot");
    }

    [Theory]
    [Seeds]
    public void The_leaders_snapshot_is_corrupt(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = Lagging(random);
        cluster.First.Disk.FlipBit(cluster.Stored(0)!.File, SnapshotFormat.HeaderBytes + random.Within(0, 2_000), 0);
        cluster.Start(Follower);
        cluster.Await(() => cluster.Events(0, EventAction.ReadSnapshot, EventPhase.Failed) is [_, ..], Soon,
            "no damage is reported");
        cluster.Await(() => !cluster.HasUnfinished(Follower), Soon, "the follower waits for a chunk that cannot be read");
        cluster.Write(1);
        cluster.RequireCaughtUp(Second + Soon);
        int taken = cluster.Taken(0);
        cluster.Write(1);
        Assert.True(
            cluster.Taken(0) == taken && taken == 2, $"the leader takes {cluster.Taken(0) - 1} snapshots for a damaged one");
    }

    // The snapshot hides which entries were committed, so their callers need not wait any longer.
    [Theory]
    [Seeds]
    public void A_snapshot_covers_the_commands_of_a_former_leader(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 3);
        LogIndex before = cluster.Status(0).LastIndex;
        cluster.World.Isolate(0);
        SimRequest[] asked = [.. Enumerable.Range(0, Every).Select(_ => cluster.World.Propose(0, new byte[1]))];
        cluster.Await(() => cluster.World.Leader is 1 or 2, Second * 7, "no leader is elected");
        int leader = cluster.World.Leader!.Value;
        cluster.WriteUntil(() => cluster.Taken(leader) > 0, Every, "no snapshot is taken");
        cluster.World.Heal();
        cluster.Await(() => cluster.Fetched(0) == 1, Second + Soon, "the former leader fetches no snapshot");
        int covered = (int)(cluster.Status(0).Snapshot.Index - before);
        Assert.True(
            NonEmpty(asked.Take(covered)).All(static one => one.Reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown }),
            "a caller still waits for an index that a fetched snapshot covers");
    }

    // The leader waits until the follower has the log after the snapshot, is silent for ten election timeouts, or costs too much
    // log.
    [Theory]
    [Seeds]
    public void The_leader_keeps_its_snapshot_for_a_follower(ulong seed)
    {
        Prng random = new(seed);
        const int snapshotBytes = 4_000, commandBytes = 2_000;
        ProbedCluster cluster = Lagging(random, static (_, options) => options with { SnapshotBytes = snapshotBytes });
        cluster.Withhold(Follower, after: LogIndex.Zero);
        cluster.Start(Follower);
        cluster.Await(() => cluster.Fetched(Follower) == 1, Soon, "the snapshot is not fetched");
        cluster.Write(Every + 1);
        Assert.True(!HasTaken(), "the leader drops entries that a follower needs after its fetch");
        switch (random.Below(3))
        {
            case 0:
                cluster.Write((4 * snapshotBytes / commandBytes) - 1, commandBytes);
                Assert.True(!HasTaken(), "the leader keeps less than four times SnapshotBytes for a follower");
                cluster.WriteUntil(HasTaken, 1, "the leader still keeps its log", commandBytes);
                break;
            case 1:
                cluster.World.Kill(Follower);
                Assert.True(!cluster.World.RunUntil(HasTaken, (Second * 10) - Soon), "a silent follower is given up too soon");
                cluster.Await(HasTaken, Second + (Soon * 2), "a silent follower is not given up");
                break;
            default:
                Assert.True(!cluster.World.RunUntil(HasTaken, Second * 12), "the leader gives up a follower that answers");
                cluster.RequireCaughtUp(Second * 2);
                cluster.Await(HasTaken, Second + Soon, "no snapshot is taken after the follower has caught up");
                break;
        }

        bool HasTaken() => cluster.Taken(0) > 1;
    }
}
