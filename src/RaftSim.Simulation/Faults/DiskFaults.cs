namespace RaftSim.Simulation.Faults;

// Disk faults. Each fault that may lose acknowledged data must fit the fault budget: Raft survives a minority of lost disks, if
// they are known to be lost.
internal static class DiskFaults
{
    private const int CommandBytes = 4_096;
    private static readonly Duration _retryInterval = Duration.Milliseconds(500);
    private static readonly Duration _latentMax = Duration.Seconds(1);

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Wipe, 15, Wipe),
        new(FaultKind.SlowDisk, 10, Slow),
        new(FaultKind.StalledDisk, 10, Stall),
        new(FaultKind.FullDisk, 10, Fill),
        new(FaultKind.UnsyncedLoss, 12, context => context.CrashAndRestart(context.Server, context.Span, SimDiskCrash.LoseAll)),
        new(FaultKind.TornWrite, 12, context => context.World.Disks.FailNext(context.LeaderOrServer, SimDiskFault.WriteTorn)),
        new(FaultKind.FailedSync, 20, context => context.World.Disks.FailNext(context.LeaderOrServer, SimDiskFault.SyncFailure)),
        new(FaultKind.FailedIo, 20, context => context.World.Disks.FailNext(context.LeaderOrServer, SimDiskFault.Failure)),
        new(FaultKind.LyingSync, 10, context => InjectLatentFault(context, SimDiskFault.SyncLie)),
        new(FaultKind.MisdirectedWrite, 10, context => InjectLatentFault(context, SimDiskFault.Misdirected)),
        new(FaultKind.BitRot, 10, InjectBitRot),
    ];

    // Runs an action when the budget allows it. Often it allows nothing for the moment, so this retries for a while.
    private static void WhenAllowed(FaultContext context, Action action, int tries = 20)
    {
        if (context.Budget.CanLoseDisk(context.Server))
        {
            action();
        }
        else if (tries > 0)
        {
            context.Later(_retryInterval, () => WhenAllowed(context, action, tries - 1));
        }
    }

    private static void Wipe(FaultContext context) => WhenAllowed(context, () =>
    {
        context.World.Processes.Wipe(context.Server);
        context.RestartLater(context.Server);
    });

    private static void Slow(FaultContext context)
    {
        World world = context.World;
        int server = context.Server;
        world.Disks.SlowDisk(server, 2 << context.Draw.Below(SlowKey.Times, 10));
        context.Impair([server], () => world.Disks.SlowDisk(server, 1));
    }

    private static void Stall(FaultContext context)
    {
        int server = context.LeaderOrServer;
        context.World.Disks.StallDisk(server, context.Span);
    }

    private static void Fill(FaultContext context)
    {
        World world = context.World;
        int server = context.LeaderOrServer;
        world.Disks.FillDisk(server, isFull: true);
        if (context.MustInject && context.Decision.Number > 1)
        {
            // A full disk still accepts data where space is already allocated, so write more than a segment of the log can hold.
            int commands = 1 + (int)(world.Servers[server].Options.SegmentBytes / CommandBytes);
            context.Flood(world.Leader ?? server, commands, CommandBytes);
        }

        context.Impair([server], () => world.Disks.FillDisk(server, isFull: false));
    }

    // Injects a latent fault: the disk seems to work, but loses data. The server is crashed soon afterwards, before the
    // configuration can depend on that disk.
    private static void InjectLatentFault(FaultContext context, SimDiskFault fault) => WhenAllowed(context, () =>
    {
        context.World.Disks.FailNext(context.Server, fault);
        EndLatentFault(context);
    });

    private static void InjectBitRot(FaultContext context) => WhenAllowed(context, () =>
    {
        context.World.Disks.InjectBitRot(context.Server, context.Draw.Stream());
        EndLatentFault(context);
    });

    private static void EndLatentFault(FaultContext context) => context.EndLater(
        context.Draw.Between(LatentFaultKey.InjectLatentFault, Duration.Zero, _latentMax),
        () =>
        {
            if (context.World.Disks.ResolveLatentFault(context.Server))
            {
                context.CrashAndRestart(context.Server, context.Span);
            }
        });

    // Draw keys for a slow disk.
    private abstract class SlowKey : InjectionKey
    {
        public const ushort Times = 4;
    }

    // Draw keys for a latent disk fault.
    private abstract class LatentFaultKey : InjectionKey
    {
        public const ushort InjectLatentFault = 6;
    }
}
