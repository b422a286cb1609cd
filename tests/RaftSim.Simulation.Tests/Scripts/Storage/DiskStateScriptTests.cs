using static RaftSim.Simulation.Tests.Scripts.ProbedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Checks when a state on disk is persisted, and when its log is dropped (examples/sqlite/README.md).</summary>
public sealed class DiskStateScriptTests
{
    private const int Follower = 2;

    // A few of these are larger than a checkpoint, so that its size does not delay it.
    private const int CommandBytes = 200;

    private static bool HasStub(ProbedCluster cluster, int server) =>
        cluster.Stored(server) is { Bytes: < ProbedMachine.StateBytes };

    private static void AwaitStub(ProbedCluster cluster, int server, Duration within)
    {
        cluster.World.RunFor(within);
        Assert.True(HasStub(cluster, server), $"server {server} does not replace a whole snapshot within {within}");
    }

    // Checkpoints come on time. A second after a new entry, earlier after SnapshotEntries or SnapshotBytes, and at a
    // graceful stop.
    [Theory]
    [Seeds]
    public void A_state_on_disk_is_persisted(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 1, static (_, options) => options with { SnapshotBytes = 3_000 }, Duration.Zero);
        cluster.World.RunFor(Second * 2);
        Assert.True(cluster[0].Count(MachineCall.Persist) == 1, "an idle state is not persisted exactly once");
        cluster.Write(1);
        cluster.AwaitAfter(Second, IsPersisted, "a command is persisted");
        Assert.True(cluster.Stored(0) is null, "the log is dropped too soon");
        foreach ((int commands, int bytes) in ((int, int)[])[(Every, CommandBytes), (3, 1_000), (Every, CommandBytes)])
        {
            int before = cluster[0].Count(MachineCall.Persist);
            cluster.Write(commands, bytes);
            Assert.True(IsPersisted() && cluster[0].Count(MachineCall.Persist) == before + 1 && IsDropped(),
                $"{commands} commands of {bytes} bytes do not cause one checkpoint and a stub");
        }

        cluster.Write(1);
        cluster.First.ApplyMean = Duration.Milliseconds(5);
        cluster.World.Shutdown(0);
        cluster.Await(() => !cluster.World.IsUp(0), Soon, "the server does not stop");
        Assert.True(IsPersisted() && cluster[0].Count(MachineCall.Close) == 1,
            "a graceful stop does not persist and close the state");
        cluster.Start(0);
        cluster.Await(() => cluster.First.IsObserved, Soon, "the server does not start");
        cluster.World.RunFor(Soon);
        Assert.True(cluster.Stored(0)!.Snapshot.Last.Index >= cluster.Status(0).Snapshot.Index && cluster.Taken(0) == 0,
            "a start does not write a stub for its checkpoint, or reports it as a snapshot");

        bool IsPersisted() => cluster.Files(0).Last?.Index == cluster.Status(0).LastIndex;

        bool IsDropped() => cluster.Status(0).LogStart.Index == cluster.Status(0).LastIndex;
    }

    [Theory]
    [Seeds]
    public void A_state_on_disk_syncs_in_the_background(ulong seed)
    {
        Prng random = new(seed);
        Duration delay = (Second * random.Within(0, 2)) + (Second / 2);
        ProbedCluster cluster = new(random, 1, null, delay);
        cluster.WriteUntil(() => cluster.Files(0).Last is not null, Every, "nothing is persisted", CommandBytes);
        cluster.AwaitAfter(delay + (Second / 2), () => cluster.Status(0).LogStart.Index > LogIndex.Zero, "the log is dropped");
        Assert.True(cluster[0].Count(MachineCall.Persist) == 1, "an unchanged state is persisted again");
    }

    // The leader drops what the follower has, step by step, and everything at four times SnapshotEntries or SnapshotBytes.
    [Theory]
    [Seeds]
    public void A_leader_with_a_state_on_disk_keeps_its_log_for_a_follower(ulong seed)
    {
        Prng random = new(seed);
        bool countsBytes = random.Chance(1, 2);
        ProbedCluster cluster = new(random, 3, (_, options) => options with
        {
            AppendEntriesMax = 1,
            SnapshotEntries = countsBytes ? 99UL : Every,
            SnapshotBytes = countsBytes ? Every * (CommandBytes + 50) : 1 << 20,
        }, Duration.Zero);
        cluster.Withhold(Follower, after: cluster.Status(0).LastIndex);
        cluster.WriteUntil(() => Start(1) > LogIndex.Zero, 2 * Every, "a follower does not drop its log", CommandBytes);
        LogIndex first = Start(1);
        cluster.WriteUntil(() => Start(1) > first, 2 * Every, "a follower does not drop its log again", CommandBytes);
        Assert.True(Start(0) == LogIndex.Zero, "the leader drops entries that a follower lacks");
        cluster.Withhold(Follower, after: first);
        cluster.Await(() => Start(0) > LogIndex.Zero, Second * 3, "the leader does not drop what all followers have");
        Assert.True(Start(0) == first, $"the leader drops its log up to {Start(0)}, but a follower has only {first}");
        cluster.WriteUntil(() => Start(0) > first, 4 * Every, "the leader still keeps its log for a follower", CommandBytes);
        int kept = (int)(cluster.Status(0).LastIndex - first);
        Assert.True(kept >= (countsBytes ? 7 * Every / 2 : 4 * Every), $"the leader keeps only {kept} entries");

        LogIndex Start(int server) => cluster.Status(server).LogStart.Index;
    }

    // The leader takes one snapshot, unless it would fill the disk, and keeps it while the follower needs it.
    [Theory]
    [Seeds]
    public void A_follower_needs_the_whole_state_on_disk(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 3, null, Duration.Zero);
        cluster.LeaveBehind(Follower);
        bool isTight = random.Chance(1, 3);
        cluster.First.Disk.ReportedFreeBytes = isTight ? ProbedMachine.StateBytes / 2 : 2 * ProbedMachine.StateBytes;
        cluster.OnChunks(static chunk => chunk.Number < 5 ? Verdict.Keep : Verdict.Drop);
        cluster.Start(Follower);
        if (isTight)
        {
            cluster.Await(() => cluster.Events(0, EventAction.TakeSnapshot, EventPhase.Failed, ReasonCode.DiskFull) is [_], Soon,
                "a snapshot that would fill the disk is not given up");
            cluster.First.Disk.ReportedFreeBytes = null;
            cluster.AwaitAfter(Duration.Seconds(10), () => cluster.Taken(0) > 0, "the next snapshot is taken");
        }

        cluster.Await(() => cluster.HasUnfinished(Follower), Second + Soon, "the state is not fetched");
        LogIndex whole = cluster.Status(0).Snapshot.Index;
        cluster.Write(5 * Every);
        cluster.World.RunFor(Second + Soon);
        Assert.True(!HasStub(cluster, 0), "the leader replaces a snapshot that is needed, although the log after it is smaller");
        if (random.Chance(1, 2))
        {
            cluster.Write(3, ProbedMachine.StateBytes);
            cluster.Await(() => cluster.Status(0).LogStart.Index > whole, Soon, "the leader keeps twice the state in its log");
            return;
        }

        cluster.RequireCaughtUp(Second * 2);
        AwaitStub(cluster, 0, Second + Soon);
        Assert.True(HasStub(cluster, Follower) && cluster.Taken(0) == 1 && cluster.Fetched(Follower) == 1,
            "the follower keeps the whole snapshot, or gets a second one");
    }

    [Theory]
    [Seeds]
    public void A_server_moves_its_state_to_the_disk(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 1);
        cluster.Write(Every);
        cluster.SyncDelay = Duration.Zero;
        for (int restores = 1; restores >= 0; restores--)
        {
            cluster.Start(0);
            cluster.RequireCaughtUp(Second * 3);
            AwaitStub(cluster, 0, Second + Soon);
            Assert.True(cluster[0].Restores.Count == restores, $"a start restores {cluster[0].Restores.Count} snapshots");
        }
    }
}
