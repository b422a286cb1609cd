using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// The records of the cluster, and saves and restores of its state.
public sealed partial class SimWorld
{
    private const int StateLimitsPart = 1;

    /// <summary>Knows the copies that servers hold for saves; <see langword="null"/> in a world without checkers.</summary>
    internal SavedStates? Saves { get; private set; }

    // Lowers the limits until a few tokens and the state of a TallyMachine reach them. A state of the user's may be so large
    // that small parts would take longer than the run.
    private static SimOptions WithStateLimits(SimOptions options, Draw swarm, bool hasOwnMachine)
    {
        Draw draw = swarm.At(StateLimitsPart);
        StateLimits usual = new();
        StateLimits limits = new(
            hasOwnMachine ? usual.SavedPartBytes : 48 + draw.Below(LimitKey.PartBytes, 8 << draw.Below(LimitKey.PartScale, 8)),
            draw.PerMille(LimitKey.HasLittleRoom, 600) ? 150 + draw.Below(LimitKey.RecordBytes, 500) : usual.RecordBytes,
            draw.PerMille(LimitKey.ForgetsChanges, 600) ? 64 << draw.Below(LimitKey.ChangesChars, 4) : usual.ChangesChars);
        return options with { Configure = (number, server) => options.Configure(number, server) with { StateLimits = limits } };
    }

    private IChecker[] CheckersOfRecordsAndSaves()
    {
        RecordHistory records = new(this, _history);
        Saves = new SavedStates(this, _history, _settings, records, _linearizability);
        return [records, new TokenChecks(_history, records), Saves, new RestoreAnswers(this, _history, Saves, _linearizability)];
    }

    // The keys of a world's limits.
    private static class LimitKey
    {
        public const ushort PartScale = 1;
        public const ushort PartBytes = 2;
        public const ushort HasLittleRoom = 3;
        public const ushort RecordBytes = 4;
        public const ushort ForgetsChanges = 5;
        public const ushort ChangesChars = 6;
    }
}
