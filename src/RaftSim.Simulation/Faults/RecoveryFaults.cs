using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Faults;

// An operator recovers from the loss of a majority, on copies of the data directories: immediately, or at a moment when recovery
// is hard.
internal static class RecoveryFaults
{
    // Each recovery reads the whole history of the log, so very long runs have them only at their beginning.
    private const ulong EntriesMax = 20_000;

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Recovery, 50, Inject, PerMille: 300)];

    private static void Inject(FaultContext fault)
    {
        // The state of a user's state machine cannot be compared, nor its files be moved to another world.
        if (fault.World.HasUserMachine || fault.World.HasDivergence || fault.World.Committed.Value > EntriesMax)
        {
            return;
        }

        if (fault.MustInject || fault.Draw.PerMille(RecoveryKey.IsImmediate, 400))
        {
            Recover(fault, fault.LeaderOrServer);
        }
        else
        {
            fault.AddTrigger(new RecoveryTrigger(fault));
        }
    }

    private static void Recover(FaultContext fault, int survivor)
    {
        int others = fault.Draw.Below(RecoveryKey.Others, fault.World.ServerCount);
        int[] survivors = [survivor, .. fault.Shuffled().Where(server => server != survivor).Take(others)];
        if (new RecoveryRun(fault.World, fault.Recoveries, fault.Draw.At(survivor)).TryRun(survivors))
        {
            fault.CountEffect();
        }
    }

    // Waits until a server has stored a fetched snapshot that its log does not continue yet, or gets a new configuration.
    private sealed class RecoveryTrigger(FaultContext fault) : IFaultTrigger
    {
        private bool _isOver;

        public void End() => _isOver = true;

        public void Observe(in ServerObservation seen)
        {
            if (_isOver || seen.Before.Self.IsNone)
            {
                return;
            }

            int server = seen.Server;
            if (seen.Now.LogStart.Index > seen.Before.LastIndex)
            {
                _isOver = true;
                Recover(fault, server);
            }
            else if (fault.MemberChanges.Change is { } change
                && fault.Draw.At(change.Index.Value).PerMille(Draw.OnlyValue, 250))
            {
                _isOver = true;
                fault.Later(fault.World.Options.Disk.SyncMax, () => Recover(fault, server));
            }
        }
    }

    // Draw keys for a recovery.
    private abstract class RecoveryKey : TriggerKey
    {
        public const ushort IsImmediate = 6;
        public const ushort Others = 7;
    }
}
