using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Faults;

// An operator recovers from the loss of a majority, on copies of the data directories: immediately, or at a moment when recovery
// is hard.
internal static class RecoveryFaults
{
    // Each recovery reads the whole history of the log, so very long runs have them only at their beginning.
    private const ulong EntriesMax = 20_000;

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Recovery, 50, Strike, PerMille: 300)];

    private static void Strike(FaultStrike strike)
    {
        // The state of a user's state machine cannot be compared, nor its files be moved to another world.
        if (strike.World.HasUserMachine || strike.World.Checkers.Checksums is { IsPlanted: true }
            || strike.World.Committed.Value > EntriesMax)
        {
            return;
        }

        if (strike.IsOverdue || strike.Draw.PerMille(RecoveryKey.IsAtOnce, 400))
        {
            Recover(strike, strike.LeaderOrServer);
        }
        else
        {
            strike.Set(new Lookout(strike));
        }
    }

    private static void Recover(FaultStrike strike, int survivor)
    {
        int others = strike.Draw.Below(RecoveryKey.Others, strike.World.ServerCount);
        int[] survivors = [survivor, .. strike.Shuffled().Where(server => server != survivor).Take(others)];
        if (new RecoveryRun(strike.World, strike.Draw.At(survivor)).TryRun(survivors))
        {
            strike.Fired();
        }
    }

    // Waits until a server has stored a fetched snapshot that its log does not continue yet, or gets a new configuration.
    private sealed class Lookout(FaultStrike strike) : ILookout
    {
        private bool _isOver;

        public void End() => _isOver = true;

        public void Notice(in ServerObservation seen)
        {
            if (_isOver || seen.Before.Self.IsNone)
            {
                return;
            }

            int server = seen.Server;
            if (seen.Now.LogStart.Index > seen.Before.LastIndex)
            {
                _isOver = true;
                Recover(strike, server);
            }
            else if ((seen.Changes & RaftChanges.Configuration) != RaftChanges.None
                && strike.Draw.At(seen.Now.ConfigurationIndex.Value).PerMille(Draw.OnlyValue, 250))
            {
                _isOver = true;
                strike.Later(strike.World.Options.Disk.SyncMax, () => Recover(strike, server));
            }
        }
    }

    // Draw keys for a recovery.
    private abstract class RecoveryKey : LookoutKey
    {
        public const ushort IsAtOnce = 6;
        public const ushort Others = 7;
    }
}
