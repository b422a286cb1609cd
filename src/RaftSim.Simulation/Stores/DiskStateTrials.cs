using static RaftSim.Simulation.Stores.ProbedCluster;
using static RaftSim.Simulation.Stores.Trial;

namespace RaftSim.Simulation.Stores;

/// <summary>Judges when a state on disk is persisted, and when its log is dropped (docs/LARGE_STATES.md).</summary>
internal static class DiskStateTrials
{
    private const int Follower = 2;

    // A few of these are larger than a checkpoint, so that its size does not delay it.
    private const int CommandBytes = 200;

    public static Trial[] All =>
    [
        new("a state on disk is persisted", Persist),
        new("a state on disk syncs in the background", SyncLater),
        new("a leader with a state on disk keeps its log for a follower", KeepLog),
        new("a follower needs the whole state on disk", SendWhole),
        new("a server moves its state to the disk", MoveToDisk),
    ];

    private static bool HasStub(ProbedCluster cluster, int server) =>
        cluster.Stored(server) is { Bytes: < ProbedMachine.StateBytes };

    private static void AwaitStub(ProbedCluster cluster, int server, Duration within)
    {
        cluster.World.RunFor(within);
        Require(HasStub(cluster, server), $"server {server} does not replace a whole snapshot within {within}");
    }

    // A second after a new entry, earlier after SnapshotEntries or SnapshotBytes, and at a graceful stop.
    private static void Persist(Prng random)
    {
        ProbedCluster cluster = new(random, 1, static (_, options) => options with { SnapshotBytes = 3_000 }, Duration.Zero);
        cluster.World.RunFor(Second * 2);
        Require(cluster[0].Count(MachineCall.Persist) == 1, "an idle state is not persisted exactly once");
        cluster.Write(1);
        cluster.AwaitAfter(Second, IsPersisted, "a command is persisted");
        Require(cluster.Stored(0) is null, "the log is dropped too soon");
        foreach ((int commands, int bytes) in ((int, int)[])[(Every, CommandBytes), (3, 1_000), (Every, CommandBytes)])
        {
            int before = cluster[0].Count(MachineCall.Persist);
            cluster.Write(commands, bytes);
            Require(IsPersisted() && cluster[0].Count(MachineCall.Persist) == before + 1 && IsDropped(),
                $"{commands} commands of {bytes} bytes do not cause one checkpoint and a stub");
        }

        cluster.Write(1);
        cluster.First.ApplyMean = Duration.Milliseconds(5);
        cluster.World.Shutdown(0);
        cluster.Await(() => !cluster.World.IsUp(0), Soon, "the server does not stop");
        Require(IsPersisted() && cluster[0].Count(MachineCall.Close) == 1,
            "a graceful stop does not persist and close the state");
        cluster.Start(0);
        cluster.Await(() => cluster.First.IsObserved, Soon, "the server does not start");
        cluster.World.RunFor(Soon);
        Require(cluster.Stored(0)!.Snapshot.Last.Index >= cluster.Status(0).Snapshot.Index && cluster.Taken(0) == 0,
            "a start does not write a stub for its checkpoint, or reports it as a snapshot");

        bool IsPersisted() => cluster.Files(0).Last?.Index == cluster.Status(0).LastIndex;

        bool IsDropped() => cluster.Status(0).LogStart.Index == cluster.Status(0).LastIndex;
    }

    // The server asks every second whether the state has become durable.
    private static void SyncLater(Prng random)
    {
        Duration delay = (Second * random.Within(0, 2)) + (Second / 2);
        ProbedCluster cluster = new(random, 1, null, delay);
        cluster.WriteUntil(() => cluster.Files(0).Last is not null, Every, "nothing is persisted", CommandBytes);
        cluster.AwaitAfter(delay + (Second / 2), () => cluster.Status(0).LogStart.Index > LogIndex.Zero, "the log is dropped");
        Require(cluster[0].Count(MachineCall.Persist) == 1, "an unchanged state is persisted again");
    }

    // The leader drops what the follower has, step by step, and everything at four times SnapshotEntries or SnapshotBytes.
    private static void KeepLog(Prng random)
    {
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
        Require(Start(0) == LogIndex.Zero, "the leader drops entries that a follower lacks");
        cluster.Withhold(Follower, after: first);
        cluster.Await(() => Start(0) > LogIndex.Zero, Second * 3, "the leader does not drop what all followers have");
        Require(Start(0) == first, $"the leader drops its log up to {Start(0)}, but a follower has only {first}");
        cluster.WriteUntil(() => Start(0) > first, 4 * Every, "the leader still keeps its log for a follower", CommandBytes);
        int kept = (int)(cluster.Status(0).LastIndex - first);
        Require(kept >= (countsBytes ? 7 * Every / 2 : 4 * Every), $"the leader keeps only {kept} entries");

        LogIndex Start(int server) => cluster.Status(server).LogStart.Index;
    }

    // The leader takes one snapshot, unless it would fill the disk, and keeps it while the follower needs it.
    private static void SendWhole(Prng random)
    {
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
        Require(!HasStub(cluster, 0), "the leader replaces a snapshot that is needed, although the log after it is smaller");
        if (random.Chance(1, 2))
        {
            cluster.Write(3, ProbedMachine.StateBytes);
            cluster.Await(() => cluster.Status(0).LogStart.Index > whole, Soon, "the leader keeps twice the state in its log");
            return;
        }

        cluster.RequireCaughtUp(Second * 2);
        AwaitStub(cluster, 0, Second + Soon);
        Require(HasStub(cluster, Follower) && cluster.Taken(0) == 1 && cluster.Fetched(Follower) == 1,
            "the follower keeps the whole snapshot, or gets a second one");
    }

    // It loads its last snapshot once, and continues on disk.
    private static void MoveToDisk(Prng random)
    {
        ProbedCluster cluster = new(random, 1);
        cluster.Write(Every);
        cluster.SyncDelay = Duration.Zero;
        for (int restores = 1; restores >= 0; restores--)
        {
            cluster.Start(0);
            cluster.RequireCaughtUp(Second * 3);
            AwaitStub(cluster, 0, Second + Soon);
            Require(cluster[0].Restores.Count == restores, $"a start restores {cluster[0].Restores.Count} snapshots");
        }
    }
}
