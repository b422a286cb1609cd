using RaftSim.Simulation.Crashes;
using RaftSim.Storage;

namespace RaftSim.Simulation;

// Disk operations one by one, crashes at a chosen one, and faults that a script, or the fault injector, can cause in a disk.
// Unless noted otherwise, the faults also work while the server is down.
public sealed partial class SimWorld
{
    /// <summary>Called for every disk operation, so that the operations can be listed.</summary>
    internal Action<DiskStep>? DiskSteps { get; set; }

    /// <summary>Returns the number of operations of a server's disk since the start of the world.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long DiskOperations(int server) => ServerOf(server).DiskOperations;

    /// <summary>
    /// Crashes a server at a future operation of its disk, and starts it again after <paramref name="downtime"/>,
    /// unless a script crashes or starts it before. A server has only one such point at a time. Throws
    /// <see cref="ArgumentException"/> if the operation is over.
    /// </summary>
    /// <param name="point">The server, the operation, and how the server crashes.</param>
    /// <param name="downtime">
    /// How long the server is down, also if it gives up later. Zero: until a script restarts it.
    /// </param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void CrashAt(CrashPoint point, Duration downtime)
    {
        SimServer server = ServerOf(point.Server, nameof(point));
        if (point.Operation <= server.DiskOperations)
        {
            throw new ArgumentException(
                $"server {server.Number} is past operation {point.Operation} of its disk", nameof(point));
        }

        server.CrashPoint = point;
        server.Downtime = downtime;
    }

    /// <summary>Crashes a server right before the next sync of its disk, and calls <paramref name="onEffect"/> then.</summary>
    internal void CrashBeforeSync(int server, SimDiskCrash loss, Action onEffect)
    {
        _servers[server].CrashBeforeSync = (loss, onEffect);
        Say(_servers[server], "will crash before the next sync of its disk");
    }

    private void CompleteDisk(SimServer server, in SimEvent next)
    {
        ulong wake = (ulong)next.Slot;
        if (!server.Disk.TryPeek(wake, out DiskOp op))
        {
            return;
        }

        server.DiskOperations++;
        if (server.CrashBeforeSync is { } crash && op.Kind is DiskOpKind.Sync or DiskOpKind.SyncDirectory)
        {
            crash.OnEffect();
            server.CrashPoint = new(server.Number, server.DiskOperations, CrashMoment.Before, crash.Loss);
        }

        CrashPoint? point = server.CrashPoint is { } set && set.Operation == server.DiskOperations ? set : null;
        if (point is { Moment: CrashMoment.Before } before)
        {
            Note(next, Describe(op, default));
            CrashNow(server, before);
            return;
        }

        if (point is { Moment: CrashMoment.Failure })
        {
            server.CrashPoint = null;
            bool isSync = op.Kind is DiskOpKind.Sync or DiskOpKind.SyncDirectory;
            server.Disk.FailNext(isSync ? SimDiskFault.SyncFailure : SimDiskFault.Failure);
        }

        bool hadUnsynced = DiskSteps is not null && server.Disk.HasUnsynced;
        server.Disk.TryComplete(wake, out DiskCompletion completion);
        Note(next, Describe(op, completion));
        if (!IsCopy(server.Number))
        {
            _states.Operated(server.Number, op.Kind, op.File);
            _compaction?.Operated(server, op);
        }

        DiskSteps?.Invoke(new(server.Number, server.DiskOperations, op, hadUnsynced, server.Disk.HasUnsynced));
        if (point is { Moment: CrashMoment.After } after)
        {
            CrashNow(server, after);
            return;
        }

        TakeDisk(server, completion);
    }

    // Includes the written bytes, so that a run that writes something else has another hash.
    private ulong Describe(in DiskOp op, in DiskCompletion completion)
    {
        ulong gist = Prng.Hash(op.Ticket, ((ulong)op.Kind << 8) | (ulong)completion.Status);
        gist = Prng.Hash(gist, (ulong)(op.Offset ^ (op.Length << 32)));
        gist = Prng.Hash(gist, (ulong)completion.Length);
        return op.Kind == DiskOpKind.Write && Options.IsChecked ? TraceHash.Of(op.Data.Span, gist) : gist;
    }

    private void CrashNow(SimServer server, CrashPoint point)
    {
        server.CrashPoint = null;
        if (server.IsUp)
        {
            Stop(server, $"crashes; unsynced data: {point.Loss}");
        }

        Draw draw = Draw.Of(Seed, Concern.Disk).At(server.Number).At(server.Incarnation).At(DiskKey.CrashAtPoint);
        server.Disk.CrashAtOnce(draw.At((ulong)point.Operation).Stream(), point.Loss);
        _faults.Fired(FaultKind.CrashAtIo);
        if (server.Doom == PendingDiskLoss.Lost)
        {
            ReplaceDisk(server);
        }

        RestartLater(server);
    }

    /// <summary>
    /// Crashes a server after a number of further disk operations, unless it stops before; <paramref name="onEffect"/> is
    /// called then.
    /// </summary>
    internal void CrashAtIo(int server, int operations, Action? onEffect = null)
    {
        At(server).CrashAtIo = operations;
        At(server).CrashAtIoEffect.Set(onEffect);
        Say(At(server), $"will crash after {operations} more operations of its disk");
    }

    private void ScheduleDisk(SimServer server, ulong wake, Duration delay)
    {
        server.DiskWake = checked((int)wake);
        Duration span = (delay * server.DiskSlowness) + server.DiskStall;
        server.SlowDiskEffect.Fire();
        if (server.DiskStall > Duration.Zero)
        {
            server.StalledDiskEffect.Fire();
            server.DisturbedAt = Math.Max(server.DisturbedAt, Timeline.Now + span.Nanos);
            server.DiskStall = Duration.Zero;
        }

        Timeline.Schedule(Timeline.Now + span.Nanos, SimEventKind.Disk, server.Number, 0, server.DiskWake);
    }

    /// <summary>
    /// Sets how many times as long as usual every operation of a disk takes. The fault is counted when an operation
    /// first takes longer.
    /// </summary>
    /// <param name="server">The number of the server that the disk belongs to.</param>
    /// <param name="times">
    /// 1 to 1,000,000; otherwise <see cref="ArgumentOutOfRangeException"/> is thrown. 1 is the usual speed, and
    /// immediately completes an operation that has begun slowly.
    /// </param>
    public void SlowDisk(int server, int times)
    {
        SimServer slow = ServerOf(server);
        RequireTimes(times);
        slow.DiskSlowness = times;
        slow.SlowDiskEffect.Set(times > 1 ? Once(FaultKind.SlowDisk) : null);
        Disturb(slow);
        if (times == 1)
        {
            // Completes an operation that has begun slowly. The event of its later completion will find nothing to do.
            Timeline.Schedule(Timeline.Now, SimEventKind.Disk, server, 0, slow.DiskWake);
        }

        Say(slow, $"has a disk that takes {times} times as long");
    }

    /// <summary>Fills a disk, or frees space on it. The fault is counted when the disk first refuses something.</summary>
    /// <param name="server">The number of the server that the disk belongs to.</param>
    /// <param name="isFull">
    /// Whether the disk is full. Existing files can still be read, and written up to their length.
    /// </param>
    public void FillDisk(int server, bool isFull)
    {
        SimServer full = ServerOf(server);
        full.Disk.IsFull = isFull;
        full.FullDiskEffect.Set(isFull ? Once(FaultKind.FullDisk) : null);
        Disturb(full);
        Say(full, isFull ? "has a full disk" : "has free disk space again");
    }

    /// <summary>
    /// Lets the next operation of a disk take longer, and with it all that are waiting. The fault is counted when that
    /// operation begins. A second stall replaces one that has not begun.
    /// </summary>
    /// <param name="server">The number of the server that the disk belongs to.</param>
    /// <param name="span">
    /// The additional time. If it is not above 0, <see cref="ArgumentOutOfRangeException"/> is thrown.
    /// </param>
    public void StallDisk(int server, Duration span)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(span.Nanos, 0, nameof(span));
        SimServer stalled = ServerOf(server);
        stalled.DiskStall = span;
        stalled.StalledDiskEffect.Set(Once(FaultKind.StalledDisk));
        Say(stalled, $"has a disk that stalls for {span.Rounded()}");
        Disturb(stalled);
    }

    /// <summary>
    /// Requests a fault for the next disk operation that it can affect, and counts it then. After a failure the server
    /// must stop. After a sync that lies or a misdirected write, the disk is replaced at the next crash, which the
    /// cluster survives for a minority of the disks. Does nothing if the server is down, or if its disk has rotted or
    /// is to be replaced.
    /// </summary>
    /// <param name="server">The number of the server that the disk belongs to.</param>
    /// <param name="fault">
    /// <see cref="SimDiskFault.SyncFailure"/>, <see cref="SimDiskFault.Failure"/>, <see cref="SimDiskFault.SyncLie"/>,
    /// <see cref="SimDiskFault.Misdirected"/>, or <see cref="SimDiskFault.WriteTorn"/> for a crash in the middle of a
    /// write of several sectors. For others, <see cref="ArgumentException"/> is thrown.
    /// </param>
    public void FailNext(int server, SimDiskFault fault)
    {
        if (fault is not (SimDiskFault.SyncFailure or SimDiskFault.Failure or SimDiskFault.SyncLie or SimDiskFault.Misdirected
            or SimDiskFault.WriteTorn))
        {
            throw new ArgumentException($"{fault} does not apply to disk operations", nameof(fault));
        }

        SimServer failing = ServerOf(server);
        if (failing.IsUp && failing.Doom == PendingDiskLoss.None)
        {
            failing.Disk.FailNext(fault);
            Say(failing, $"will have the fault {fault} in its next disk operation");
            bool isLost = fault is SimDiskFault.SyncLie or SimDiskFault.Misdirected;
            failing.Doom = isLost ? PendingDiskLoss.Lost : PendingDiskLoss.None;
        }
    }

    /// <summary>
    /// Flips a bit on a disk, where a server that reads all of it must notice it, if it matters. The server then
    /// refuses the disk at its next start and gets an empty one, which the cluster survives for a minority of the
    /// disks. Does nothing if the disk has no durable data, or has rotted before, or is to be replaced.
    /// </summary>
    /// <param name="server">
    /// The number of the server that the disk belongs to. The seed and the number of disk operations so far decide
    /// which bit changes.
    /// </param>
    public void Rot(int server) => Rot(
        server, Draw.Of(Seed, Concern.Disk).At(server).At(DiskKey.Rot).At((ulong)DiskOperations(server)).Stream());

    internal void Rot(int server, Prng prng)
    {
        SimServer rotten = _servers[server];
        if (rotten.Doom == PendingDiskLoss.None && rotten.Disk.Rot(prng))
        {
            rotten.Doom = PendingDiskLoss.Rotten;
            rotten.RottenSince = rotten.Incarnation;
            _faults.Fired(FaultKind.BitRot);
            Say(rotten, "has bit rot on its disk");
        }
    }

    /// <summary>
    /// Returns whether a disk must be given up. A disk on which the requested fault has not occurred yet is good again.
    /// </summary>
    internal bool EndDoom(int server)
    {
        SimServer doomed = _servers[server];
        if (doomed.Doom == PendingDiskLoss.Lost && doomed.Disk.IsArmed)
        {
            doomed.Disk.FailNext(null);
            doomed.Doom = PendingDiskLoss.None;
        }

        return doomed.Doom != PendingDiskLoss.None;
    }

    private void ReplaceDisk(SimServer server)
    {
        server.Disk.Wipe();
        WipeStateFolder(server);
        server.DiskId = default;
        Enlist(server.Number);
        server.Doom = PendingDiskLoss.None;
        Say(server, "is wiped");
    }

    private void TakeDisk(SimServer server, in DiskCompletion completion)
    {
        if (server.CrashAtIo == 1 || server.Disk.IsTearing)
        {
            // The operation was carried out, but the server does not learn of it.
            if (server.CrashAtIo == 1)
            {
                _faults.Fired(FaultKind.CrashAtIo);
                server.CrashAtIoEffect.Fire();
            }

            Crash(server.Number, server.Disk.IsTearing ? SimDiskCrash.Tear : SimDiskCrash.Any);
            RestartLater(server);
            return;
        }

        // A server that starts on a full disk cannot begin anything. It reports that a little later, when there may be
        // space again.
        server.HasDiskFailed |= completion.Status == DiskStatus.Full && !server.IsObserved;
        server.CrashAtIo -= server.CrashAtIo > 0 ? 1 : 0;
        Take(server, Server.ServerInput.DiskCompleted(completion));
    }

    private void NoteDisk(SimServer server, SimDiskFault fault)
    {
        FaultKind? kind = fault switch
        {
            SimDiskFault.WriteLost => FaultKind.UnsyncedLoss,
            SimDiskFault.WriteTorn => FaultKind.TornWrite,
            SimDiskFault.SyncFailure => FaultKind.FailedSync,
            SimDiskFault.Failure => FaultKind.FailedIo,
            SimDiskFault.SyncLie => FaultKind.LyingSync,
            SimDiskFault.Misdirected => FaultKind.MisdirectedWrite,
            _ => null,
        };
        server.HasDiskFailed |= fault is SimDiskFault.SyncFailure or SimDiskFault.Failure;
        if (kind is { } fired)
        {
            _faults.Fired(fired);
        }
        else if (fault == SimDiskFault.Full)
        {
            server.FullDiskEffect.Fire();
        }
    }

    private static void RequireTimes(int times)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(times, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(times, TimesMax);
    }

    // The parts of a disk's draws. The first three belong to one incarnation of its server. The others are numbered like the
    // fourth and the fifth incarnation, because recorded seeds depend on that.
    private static class DiskKey
    {
        public const ushort Crash = 1;
        public const ushort Kill = 2;
        public const ushort CrashAtPoint = 3;
        public const ushort Rot = 4;
        public const ushort Copy = 5;
    }
}
