using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Operators save the replicated state, in chunks (parts). Some pause, retry a part, request a wrong one, or abort.
internal static class SaveFaults
{
    // A server's copy of the state expires after 30 s, so some of these pauses are too long.
    private static readonly Duration _longPauseMin = Duration.Seconds(15);
    private static readonly Duration _longPauseMax = Duration.Seconds(40);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Save, 12, Strike, PerMille: 300)];

    /// <summary>Saves the state, and passes it on as one part if that succeeds.</summary>
    /// <param name="strike">The fault injection.</param>
    /// <param name="draw">Decides how the operator behaves.</param>
    /// <param name="isStale">Whether to save the possibly stale local state of the fault's server.</param>
    /// <param name="isHurried">Whether the operator never pauses.</param>
    /// <param name="saved">Receives the state.</param>
    public static void Save(FaultStrike strike, Draw draw, bool isStale, bool isHurried, Action<SavedPartReply> saved) =>
        new Saving(strike, draw, isStale, isHurried, saved).Ask(0);

    // A server keeps four copies, so up to six operators save concurrently.
    private static void Strike(FaultStrike strike)
    {
        bool isStale = strike.Draw.PerMille(SaveKey.IsStale, 500);
        int others = strike.Draw.PerMille(SaveKey.IsCrowd, 400) ? 1 + strike.Draw.Below(SaveKey.Others, 5) : 0;
        for (int i = 0; i <= others; i++)
        {
            Draw draw = strike.Draw.At(i);
            strike.Later(
                draw.Around(SavingKey.Delay, Duration.Milliseconds(200)),
                () => Save(strike, draw, isStale, isHurried: false, _ => strike.OnEffect()));
        }
    }

    private sealed class Saving(FaultStrike strike, Draw draw, bool isStale, bool isHurried, Action<SavedPartReply> saved)
    {
        private const int FailuresMax = 3;

        private readonly ArrayBufferWriter<byte> _state = new();
        private readonly Duration _pause = Duration.Microseconds(isHurried ? 0 : 100L << draw.Below(SavingKey.Pause, 13));
        private ulong _save;
        private ulong _requests;
        private int _failures;

        public void Ask(ulong part)
        {
            Draw step = draw.At(++_requests);
            int server = isStale || step.PerMille(PartKey.IsSameServer, 700)
                ? strike.Server
                : step.Below(PartKey.Server, strike.World.ServerCount);
            strike.Ask(server, new SaveSnapshotRequest(isStale, _save, part), reply => Continue(step, server, part, reply));
            if (_save != 0 && step.PerMille(PartKey.IsSentTwice, 100))
            {
                strike.Ask(server, new SaveSnapshotRequest(isStale, _save, part));
            }
        }

        private void Continue(Draw step, int server, ulong part, ServerReply? reply)
        {
            if (reply is not SavedPartReply read)
            {
                // The reply may have been lost. If the copy has been evicted, the operator starts over.
                if (reply is ErrorReply { Kind: ServerErrorKind.NotFound })
                {
                    (_save, part) = (0, 0);
                    _state.ResetWrittenCount();
                }

                if (++_failures < FailuresMax)
                {
                    strike.Later(Duration.Milliseconds(500), () => Ask(part));
                }

                return;
            }

            _save = read.Save;
            _state.Write(read.Content.Span);
            if (step.PerMille(PartKey.Strays, 150))
            {
                // Of these requests, only a retry of the same part may succeed.
                ulong[] parts = [part, part, part + (read.IsLast ? 1UL : 1_000UL), part == 0 ? 0 : part - 1];
                strike.Ask(server, new SaveSnapshotRequest(isStale, _save, parts[step.Below(PartKey.Stray, parts.Length)]));
            }

            if (read.IsLast)
            {
                saved(read with { Part = 0, Content = _state.WrittenMemory });
            }
            else if (isHurried || !step.PerMille(PartKey.GivesUp, 20))
            {
                Duration pause = !isHurried && step.PerMille(PartKey.IsLongPause, 60)
                    ? step.Between(PartKey.Pause, _longPauseMin, _longPauseMax)
                    : step.Around(PartKey.Pause, _pause);
                strike.Later(pause, () => Ask(part + 1));
            }
        }
    }

    // Draw keys for operators that save at the same time.
    private abstract class SaveKey : StrikeKey
    {
        public const ushort IsStale = 6;
        public const ushort IsCrowd = 7;
        public const ushort Others = 8;
    }

    // Draw keys for one operator.
    private static class SavingKey
    {
        public const ushort Delay = 1;
        public const ushort Pause = 2;
    }

    // Draw keys for one request for a part.
    private static class PartKey
    {
        public const ushort IsSameServer = 1;
        public const ushort Server = 2;
        public const ushort IsSentTwice = 3;
        public const ushort Strays = 4;
        public const ushort Stray = 5;
        public const ushort GivesUp = 6;
        public const ushort IsLongPause = 7;
        public const ushort Pause = 8;
    }
}
