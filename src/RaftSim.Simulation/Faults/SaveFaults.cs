using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Operators save the replicated state, in chunks (parts). Some pause, retry a part, request a wrong one, or abort.
internal static class SaveFaults
{
    // A server's snapshot export expires after 30 s, so some of these pauses are too long.
    private static readonly Duration _longPauseMin = Duration.Seconds(15);
    private static readonly Duration _longPauseMax = Duration.Seconds(40);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Save, 12, Inject, PerMille: 300)];

    /// <summary>Saves the state, and passes it on as one part if that succeeds.</summary>
    /// <param name="fault">The fault injection.</param>
    /// <param name="draw">Decides how the operator behaves.</param>
    /// <param name="isStale">Whether to save the possibly stale local state of the fault's server.</param>
    /// <param name="neverPauses">Whether the operator never pauses.</param>
    /// <param name="onSaved">Receives the state.</param>
    public static void Save(FaultContext fault, Draw draw, bool isStale, bool neverPauses, Action<SavedPartReply> onSaved) =>
        new SaveOperation(fault, draw, isStale, neverPauses, onSaved).RequestPart(0);

    // A server keeps four exports, so up to six operators save concurrently.
    private static void Inject(FaultContext fault)
    {
        bool isStale = fault.Draw.PerMille(SaveKey.IsStale, 500);
        int others = fault.Draw.PerMille(SaveKey.IsConcurrent, 400) ? 1 + fault.Draw.Below(SaveKey.Others, 5) : 0;
        for (int i = 0; i <= others; i++)
        {
            Draw draw = fault.Draw.At(i);
            fault.Later(
                draw.Around(SaveOperationKey.Delay, Duration.Milliseconds(200)),
                () => Save(fault, draw, isStale, neverPauses: false, _ => fault.OnEffect()));
        }
    }

    private sealed class SaveOperation(
        FaultContext fault, Draw draw, bool isStale, bool neverPauses, Action<SavedPartReply> onSaved)
    {
        private const int FailuresMax = 3;

        private readonly ArrayBufferWriter<byte> _state = new();
        private readonly Duration _pause =
            Duration.Microseconds(neverPauses ? 0 : 100L << draw.Below(SaveOperationKey.Pause, 13));
        private ulong _save;
        private ulong _requests;
        private int _failures;

        public void RequestPart(ulong part)
        {
            Draw step = draw.At(++_requests);
            int server = isStale || step.PerMille(PartKey.IsSameServer, 700)
                ? fault.Server
                : step.Below(PartKey.Server, fault.World.ServerCount);
            fault.Send(server, new SaveSnapshotRequest(isStale, _save, part), reply => Continue(step, server, part, reply));
            if (_save != 0 && step.PerMille(PartKey.IsSentTwice, 100))
            {
                fault.Send(server, new SaveSnapshotRequest(isStale, _save, part));
            }
        }

        private void Continue(Draw step, int server, ulong part, ServerReply? reply)
        {
            if (reply is not SavedPartReply read)
            {
                // The reply may have been lost. If the export has been evicted, the operator starts over.
                if (reply is ErrorReply { Kind: ServerErrorKind.NotFound })
                {
                    _save = 0;
                    part = 0;
                    _state.ResetWrittenCount();
                }

                if (++_failures < FailuresMax)
                {
                    fault.Later(Duration.Milliseconds(500), () => RequestPart(part));
                }

                return;
            }

            _save = read.Save;
            _state.Write(read.Content.Span);
            if (step.PerMille(PartKey.HasExtraRequest, 150))
            {
                // Of these requests, only a retry of the same part may succeed.
                ulong tooFar = part + (read.IsLast ? 1UL : 1_000UL);
                ulong previous = part == 0 ? 0 : part - 1;
                ulong[] parts = [part, part, tooFar, previous];
                fault.Send(server, new SaveSnapshotRequest(isStale, _save, parts[step.Below(PartKey.ExtraPart, parts.Length)]));
            }

            if (read.IsLast)
            {
                onSaved(read with { Part = 0, Content = _state.WrittenMemory });
            }
            else if (neverPauses || !step.PerMille(PartKey.Aborts, 20))
            {
                Duration pause = !neverPauses && step.PerMille(PartKey.IsLongPause, 60)
                    ? step.Between(PartKey.Pause, _longPauseMin, _longPauseMax)
                    : step.Around(PartKey.Pause, _pause);
                fault.Later(pause, () => RequestPart(part + 1));
            }
        }
    }

    // Draw keys for operators that save at the same time.
    private abstract class SaveKey : InjectionKey
    {
        public const ushort IsStale = 6;
        public const ushort IsConcurrent = 7;
        public const ushort Others = 8;
    }

    // Draw keys for one operator.
    private static class SaveOperationKey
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
        public const ushort HasExtraRequest = 4;
        public const ushort ExtraPart = 5;
        public const ushort Aborts = 6;
        public const ushort IsLongPause = 7;
        public const ushort Pause = 8;
    }
}
