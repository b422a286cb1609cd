using RaftSim.Simulation.Crashes;
using RaftSim.Storage;

namespace RaftSim.Simulation;

/// <summary>
/// Executes disk operations, crashes servers at chosen operations, and injects disk faults for scripts and the fault injector.
/// Unless stated otherwise, the faults also work while the server is down.
/// </summary>
internal sealed class Disks(World world)
{
    /// <summary>Called for every disk operation, so that the operations can be listed.</summary>
    public Action<DiskStep>? DiskSteps { get; set; }

    /// <summary>Returns the number of operations of a server's disk since the start of the world.</summary>
    public long DiskOperations(int server) => world.ServerOf(server).DiskOperations;

    /// <summary>
    /// Crashes a server at a future operation of its disk, and starts it again after <paramref name="downtime"/>,
    /// unless a script crashes or starts it before. A server has only one such point at a time. Throws
    /// <see cref="ArgumentException"/> if the operation is over.
    /// </summary>
    /// <param name="point">The server, the operation, and how the server crashes.</param>
    /// <param name="downtime">
    /// How long the server is down, also if it later stops on its own. Zero: until a script restarts it.
    /// </param>
    public void CrashAt(CrashPoint point, Duration downtime)
    {
        SimServer server = world.ServerOf(point.Server, nameof(point));
        if (point.Operation <= server.DiskOperations)
        {
            throw new ArgumentException(
                $"server {server.Number} is past operation {point.Operation} of its disk", nameof(point));
        }

        server.CrashPoint = point;
        server.Downtime = downtime;
    }

    /// <summary>Crashes a server right before the next sync of its disk, and calls <paramref name="onEffect"/> then.</summary>
    public void CrashBeforeSync(int server, SimDiskCrash loss, Action onEffect)
    {
        world.Servers[server].CrashBeforeSync = (loss, onEffect);
        world.Log(world.Servers[server], "will crash before the next sync of its disk");
    }

    public void CompleteDisk(SimServer server, in SimEvent next)
    {
        ulong wakeUp = (ulong)next.Slot;
        if (!server.Disk.TryPeek(wakeUp, out DiskOp op))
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
            world.Loop.Record(next, HashOf(op, default));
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
        server.Disk.TryComplete(wakeUp, out DiskCompletion completion);
        world.Loop.Record(next, HashOf(op, completion));
        if (!world.IsClone(server.Number))
        {
            world.Listeners.DiskOperationEnded?.Invoke(server.Number, op.Kind, op.File);
        }

        DiskSteps?.Invoke(new(server.Number, server.DiskOperations, op, hadUnsynced, server.Disk.HasUnsynced));
        if (point is { Moment: CrashMoment.After } after)
        {
            CrashNow(server, after);
            return;
        }

        DeliverCompletion(server, completion);
    }

    /// <summary>
    /// Crashes a server after a number of further disk operations, unless it stops before; <paramref name="onEffect"/> is
    /// called then.
    /// </summary>
    public void CrashAtIo(int server, int operations, Action? onEffect = null)
    {
        world.At(server).CrashAtIo = operations;
        world.At(server).CrashAtIoEffect.Set(onEffect);
        world.Log(world.At(server), $"will crash after {operations} more operations of its disk");
    }

    public void ScheduleDisk(SimServer server, ulong wakeUp, Duration delay)
    {
        server.DiskOperationId = checked((int)wakeUp);
        Duration span = (delay * server.DiskSlowdown) + server.DiskStall;
        server.SlowDiskEffect.Fire();
        if (server.DiskStall > Duration.Zero)
        {
            server.StalledDiskEffect.Fire();
            server.DisturbedAt = Math.Max(server.DisturbedAt, world.Timeline.Now + span.Nanos);
            server.DiskStall = Duration.Zero;
        }

        world.Timeline.Schedule(world.Timeline.Now + span.Nanos, SimEventKind.Disk, server.Number, 0, server.DiskOperationId);
    }

    /// <inheritdoc cref="SimWorld.SlowDisk"/>
    public void SlowDisk(int server, int times)
    {
        SimServer slow = world.ServerOf(server);
        RequireSlowdown(times);
        bool wasSlow = slow.DiskSlowdown > 1;
        slow.DiskSlowdown = times;
        slow.SlowDiskEffect.Set(times > 1 ? world.CountOnce(FaultKind.SlowDisk) : null);
        world.Processes.MarkDisturbed(slow);
        if (times == 1)
        {
            // Completes an operation that began while the disk was slow. Its original completion event becomes a no-op.
            world.Timeline.Schedule(world.Timeline.Now, SimEventKind.Disk, server, 0, slow.DiskOperationId);
        }

        string? summary = times == 1 ? "has a disk of normal speed again" : null;
        world.Tracer.ReportChange(
            wasSlow || times > 1, WorldEvent.OfServer(server, $"has a disk that takes {times} times as long", summary));
    }

    /// <inheritdoc cref="SimWorld.FillDisk"/>
    public void FillDisk(int server, bool isFull)
    {
        SimServer full = world.ServerOf(server);
        bool wasFull = full.Disk.IsFull;
        full.Disk.IsFull = isFull;
        full.FullDiskEffect.Set(isFull ? world.CountOnce(FaultKind.FullDisk) : null);
        world.Processes.MarkDisturbed(full);
        world.Tracer.ReportChange(
            wasFull || isFull, WorldEvent.OfServer(server, isFull ? "has a full disk" : "has free disk space again"));
    }

    /// <inheritdoc cref="SimWorld.StallDisk"/>
    public void StallDisk(int server, Duration span)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(span.Nanos, 0, nameof(span));
        SimServer stalled = world.ServerOf(server);
        stalled.DiskStall = span;
        stalled.StalledDiskEffect.Set(world.CountOnce(FaultKind.StalledDisk));
        world.Log(stalled, $"has a disk that stalls for {span.Rounded()}");
        world.Processes.MarkDisturbed(stalled);
    }

    /// <inheritdoc cref="SimWorld.FailNext"/>
    public void FailNext(int server, SimDiskFault fault)
    {
        if (fault is not (SimDiskFault.SyncFailure or SimDiskFault.Failure or SimDiskFault.SyncLie or SimDiskFault.Misdirected
            or SimDiskFault.WriteTorn))
        {
            throw new ArgumentException($"{fault} does not apply to disk operations", nameof(fault));
        }

        SimServer failing = world.ServerOf(server);
        if (failing.IsUp && failing.PendingLoss == PendingDiskLoss.None)
        {
            failing.Disk.FailNext(fault);
            string? summary = fault == SimDiskFault.SyncFailure ? "will fail to sync its disk" : null;
            world.Log(failing, $"will have the fault {fault} in its next disk operation", summary);
            bool isLost = fault is SimDiskFault.SyncLie or SimDiskFault.Misdirected;
            failing.PendingLoss = isLost ? PendingDiskLoss.Lost : PendingDiskLoss.None;
        }
    }

    /// <inheritdoc cref="SimWorld.Rot"/>
    public void InjectBitRot(int server) => InjectBitRot(
        server,
        Draw.Of(world.Seed, RandomStream.Disk).At(server).At(DiskKey.BitRot).At((ulong)DiskOperations(server)).Stream());

    public void InjectBitRot(int server, Prng prng)
    {
        SimServer target = world.Servers[server];
        if (target.PendingLoss == PendingDiskLoss.None && target.Disk.InjectBitRot(prng))
        {
            target.PendingLoss = PendingDiskLoss.BitRot;
            target.BitRotIncarnation = target.Incarnation;
            world.Faults.Increment(FaultKind.BitRot);
            world.Log(target, "has bit rot on its disk");
        }
    }

    /// <summary>
    /// Disarms a latent fault that has not fired yet. Returns whether the disk still has a latent fault and must be discarded.
    /// </summary>
    public bool ResolveLatentFault(int server)
    {
        SimServer target = world.Servers[server];
        if (target.PendingLoss == PendingDiskLoss.Lost && target.Disk.IsArmed)
        {
            target.Disk.FailNext(null);
            target.PendingLoss = PendingDiskLoss.None;
        }

        return target.PendingLoss != PendingDiskLoss.None;
    }

    /// <summary>Ends all faults of a disk, including those that have not fired yet.</summary>
    public void Heal(SimServer server)
    {
        SlowDisk(server.Number, 1);
        FillDisk(server.Number, isFull: false);
        server.CrashAtIo = 0;
        server.CrashBeforeSync = null;
        server.DiskStall = Duration.Zero;
        server.StalledDiskEffect.Set(null);
        server.Disk.DisableFaults();
    }

    public void ReplaceDisk(SimServer server)
    {
        server.Disk.Wipe();
        server.StateDirectory?.Wipe();
        server.AppliedState = null;
        server.StoredDivergence = default;
        server.DiskId = default;
        world.Addresses.RefreshPeers(server.Number);
        server.PendingLoss = PendingDiskLoss.None;
        world.Log(server, "is wiped");
        world.Listeners.DiskWiped?.Invoke(server);
    }

    public void RecordFault(SimServer server, SimDiskFault fault)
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
            world.Faults.Increment(fired);
        }
        else if (fault == SimDiskFault.Full)
        {
            server.FullDiskEffect.Fire();
        }
    }

    public static void RequireSlowdown(int times)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(times, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(times, Links.SlowdownMax);
    }

    // Includes the written bytes, so that a run that writes something else has another hash.
    private ulong HashOf(in DiskOp op, in DiskCompletion completion)
    {
        ulong hash = Prng.Hash(op.Ticket, ((ulong)op.Kind << 8) | (ulong)completion.Status);
        hash = Prng.Hash(hash, (ulong)(op.Offset ^ (op.Length << 32)));
        hash = Prng.Hash(hash, (ulong)completion.Length);
        return op.Kind == DiskOpKind.Write && world.Options.HashesContents ? TraceHash.Of(op.Data.Span, hash) : hash;
    }

    private void CrashNow(SimServer server, CrashPoint point)
    {
        server.CrashPoint = null;
        if (server.IsUp)
        {
            world.Processes.Stop(server, StopKind.PowerLoss, WorldEvent.Crashed(server.Number, point.Loss));
        }

        Draw draw = Draw.Of(world.Seed, RandomStream.Disk).At(server.Number).At(server.Incarnation).At(DiskKey.CrashAtPoint);
        server.Disk.CrashImmediately(draw.At((ulong)point.Operation).Stream(), point.Loss);
        world.Faults.Increment(FaultKind.CrashAtIo);
        if (server.PendingLoss == PendingDiskLoss.Lost)
        {
            ReplaceDisk(server);
        }

        world.Processes.RestartLater(server);
    }

    private void DeliverCompletion(SimServer server, in DiskCompletion completion)
    {
        if (server.CrashAtIo == 1 || server.Disk.IsTornWritePending)
        {
            // The operation was executed, but the server never sees the completion.
            if (server.CrashAtIo == 1)
            {
                world.Faults.Increment(FaultKind.CrashAtIo);
                server.CrashAtIoEffect.Fire();
            }

            world.Crash(server.Number, server.Disk.IsTornWritePending ? SimDiskCrash.Tear : SimDiskCrash.Any);
            world.Processes.RestartLater(server);
            return;
        }

        // A server cannot start up on a full disk. It reports the error a little later, when there may be space again.
        server.HasDiskFailed |= completion.Status == DiskStatus.Full && !server.IsObserved;
        if (server.CrashAtIo > 0)
        {
            server.CrashAtIo--;
        }

        world.Loop.Submit(server, Server.ServerInput.DiskCompleted(completion));
    }

    // The draw keys for a disk. The first three are per incarnation of its server. The others have the same values as the fourth
    // and fifth incarnation, because recorded seeds depend on that.
    public static class DiskKey
    {
        public const ushort Crash = 1;
        public const ushort Kill = 2;
        public const ushort CrashAtPoint = 3;
        public const ushort BitRot = 4;
        public const ushort Clone = 5;
    }
}
