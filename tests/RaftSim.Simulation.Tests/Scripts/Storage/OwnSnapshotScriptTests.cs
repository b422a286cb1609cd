using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ProbedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Lets the state machine or the disk of a server fail during a snapshot, a save or a write.</summary>
public sealed class OwnSnapshotScriptTests
{
    private static readonly Duration _retry = Duration.Seconds(10);

    [Theory]
    [Seeds]
    public void A_snapshot_fails(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 1);
        MachineCall? failing = cluster[0].FailsAt = random.OneOf<MachineCall?>(MachineCall.Capture, MachineCall.Read, null);
        ReasonCode reason = failing is null ? ReasonCode.DiskFull : ReasonCode.None;
        cluster.World.FillDisk(0, failing is null);
        cluster.WriteUntil(() => Failures() > 0, Every, "no failure is reported");
        cluster.RequireCaughtUp(Soon);
        if (failing is not null)
        {
            RequireNoSave(cluster, ProbedMachine.Failure);
        }

        cluster[0].FailsAt = null;
        cluster.World.FillDisk(0, false);
        cluster.Write(2);
        cluster.AwaitAfter(_retry, () => cluster.Taken(0) > 0, "the next snapshot is taken");
        cluster.RequireCaughtUp(Soon);
        Assert.True(Failures() == 1 && cluster.Stored(0)!.Snapshot.Last.Index == cluster.Status(0).LastIndex,
            "the next one fails, too");

        int Failures() => cluster.Events(0, EventAction.TakeSnapshot, EventPhase.Failed, reason).Length;
    }

    [Theory]
    [Seeds]
    public void A_state_machine_has_no_snapshots(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 1);
        cluster[0].TakesNone = true;
        cluster.Write(Every);
        cluster.World.RunFor(_retry + Soon);
        cluster.Write(1);

        // The first capture is that of the initial state.
        Assert.True(cluster[0].Count(MachineCall.Capture) == 2
            && cluster.Events(0, EventAction.TakeSnapshot, EventPhase.Failed, ReasonCode.SwitchedOff) is [_],
            "the lack of snapshots is not found and reported once");
        RequireNoSave(cluster, "does not support snapshots");
        cluster.Start(0, new() { TakesNone = true });
        cluster.RequireCaughtUp(Second * 3);
    }

    private static void RequireNoSave(ProbedCluster cluster, string cause)
    {
        ServerReply reply = cluster.Ask<ServerReply>(0, new SaveSnapshotRequest(Stale: false));
        Assert.True(reply is ErrorReply { Kind: ServerErrorKind.Refused } refusal
            && refusal.Text.Contains(cause, StringComparison.Ordinal),
            $"a save that cannot be read is answered with {reply}");
        cluster.RequireCaughtUp(Soon);
    }

    // A snapshot comes on time. SnapshotBytes that are set count, however large the last snapshot is. The bytes of a
    // failed attempt count for the next.
    [Theory]
    [Seeds]
    public void Large_commands_call_for_a_snapshot(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster =
            new(random, 1, static (_, options) => options with { SnapshotEntries = 99, SnapshotBytes = 2_000 });
        for (int taken = 0; taken < 2; taken++)
        {
            cluster.Write(1, 1_200);
            Assert.True(cluster.Taken(0) == taken, "a snapshot is taken before SnapshotBytes");
            cluster.WriteUntil(() => cluster.Taken(0) > taken, 1, "SnapshotBytes cause no snapshot", 800);
        }

        cluster[0].FailsAt = MachineCall.Capture;
        cluster.Write(1, 2_000);
        cluster[0].FailsAt = null;
        cluster.AwaitAfter(_retry, () => cluster.Taken(0) > 2, "a failed snapshot is repeated");
    }

    // The restore is refused. Each server needs twice the state, and as much again up to 256 MiB.
    [Theory]
    [Seeds]
    public void A_restore_needs_more_space_than_a_disk_has(ulong seed)
    {
        Prng random = new(seed);
        ProbedCluster cluster = new(random, 3);
        long bytes = random.OneOf(1L << 20, 1L << 29);
        long needed = (2 * bytes) + Math.Min(bytes, 256L << 20);
        int tight = random.Within(0, 2);
        foreach (long free in (long[])[needed - 1, needed])
        {
            cluster.World.At(tight).Disk.ReportedFreeBytes = free;
            cluster.World.RunFor(cluster.First.Options.AutopilotStateInterval + Soon);
            ServerReply reply = cluster.Ask<ServerReply>(0, new RestoreSnapshotRequest(
                new(RestoreVerb.Begin) { Bytes = bytes }, System.Text.Encoding.UTF8.GetBytes(nameof(ProbedMachine))));
            Assert.True(free == needed
                ? reply is CommandReply
                : reply is ErrorReply refusal && refusal.Text.StartsWith($"s{tight} has ", StringComparison.Ordinal),
                $"with {free} free bytes on server {tight}, a restore of {bytes} begins with {reply}");
        }
    }

    [Theory]
    [Seeds]
    public void The_log_finds_the_disk_full_or_broken(ulong seed)
    {
        Prng random = new(seed);
        const int follower = 1, segmentBytes = 4 << 10;
        ProbedCluster cluster = new(random, 3, static (_, options) =>
            options with { SegmentBytes = segmentBytes, SnapshotEntries = 99, RpcHoldTimeout = Soon / 2 });
        for (int times = 1; times <= 2; times++)
        {
            cluster.World.FillDisk(follower, true);
            cluster.Write(2, segmentBytes);
            cluster.World.Isolate(follower);
            cluster.World.RunFor((Second * 2) + Soon);
            SimRequest asked = cluster.World.Request(follower, new GetAutopilotExplanationRequest());
            cluster.Await(() => asked.IsOver, Second, "a server without a leader does not answer");
            Assert.True(asked.Reply is ErrorReply lack
                && lack.Text.EndsWith($"disk of s{follower} is full", StringComparison.Ordinal),
                $"a server with a full disk and no leader answers {asked.Reply}");
            cluster.World.Heal();
            cluster.World.FillDisk(follower, false);
            cluster.Await(() => Count(EventPhase.Done, ReasonCode.None) == times, Second + Soon, "free space is not reported");
            Assert.True(Count(EventPhase.Failed, ReasonCode.DiskFull) == times, "a full disk is not reported once");
            cluster.RequireCaughtUp(Second * 2);
        }

        cluster.World.FailNext(0, SimDiskFault.SyncFailure);
        ServerReply last = cluster.Ask<ServerReply>(0, new ProposeRequest(new byte[1]));
        Assert.True(last is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown } or CommandReply,
            "a server with a broken disk denies a write that it has sent");

        int Count(EventPhase phase, ReasonCode reason) => cluster.Events(follower, EventAction.WriteLog, phase, reason).Length;
    }
}
