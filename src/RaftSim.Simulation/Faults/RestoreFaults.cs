using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// An operator saves the replicated state and restores it some time later, step by step, each through any server. Tokens change
// before the save, and between the two.
internal static class RestoreFaults
{
    private const int ExclusivePart = 0;
    private const int AttemptsMax = 4;

    // A leader waits 30 s for each step, so none of these pauses is too long, but two of them may be.
    private static readonly Duration _longPauseMin = Duration.Seconds(10);
    private static readonly Duration _longPauseMax = Duration.Seconds(23);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Restore, 10, Save, PerMille: 300)];

    // The errors that a simulated operator makes. The restore must be atomic regardless.
    private enum OperatorError
    {
        Truncates,
        Corrupts,
        StopsEarly,
        Abandons,
        DuplicatesStep,
        SkipsStep,
        Pipelines,
        Stalls,
        WritesAfterVerify,
        MovesLeadership,
        NamesOtherMachine,
    }

    private enum Part
    {
        Saving = 100,
        TokensBefore,
        TokensBetween,
        NextAttempt,
    }

    private static void Save(FaultContext fault)
    {
        Draw draw = fault.Draw;
        ChangeTokens(fault, Part.TokensBefore);
        SaveFaults.Save(fault, draw.At((int)Part.Saving), draw.PerMille(RestoreKey.IsStale, 250), neverPauses: true, saved =>
        {
            fault.OnEffect();
            ChangeTokens(fault, Part.TokensBetween);
            fault.Later(draw.Around(RestoreKey.Pause, Duration.Seconds(3)), new RestoreAttempt(fault, saved, draw, 1).Begin);
        });
    }

    // Shrinking cannot take these requests out of an injection, and they test nothing in a user-supplied state machine.
    private static void ChangeTokens(FaultContext fault, Part part)
    {
        if (!fault.World.Commands.HasCustomCommands)
        {
            TokenFaults.Manage(fault, fault.Draw.At((int)part), static () => { });
        }
    }

    private sealed class RestoreAttempt(FaultContext fault, SavedPartReply saved, Draw draw, int attempt)
    {
        private readonly OperatorError? _error = draw.PerMille(RestoreKey.HasError, attempt == 1 ? 600 : 800)
            ? (OperatorError)draw.Below(RestoreKey.OperatorError, (int)OperatorError.NamesOtherMachine + 1)
            : null;

        private readonly List<ServerRequest> _steps = [];
        private int _requests;

        public void Begin()
        {
            if (attempt == 1 && MustWait())
            {
                return;
            }

            byte[] machine =
                Encoding.UTF8.GetBytes(_error == OperatorError.NamesOtherMachine ? "AnotherMachine" : saved.StateMachine);
            RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin) { Bytes = saved.Content.Length }, machine);
            fault.Send(NextServer(), begin, reply =>
            {
                if (reply is CommandReply begun)
                {
                    Plan(begun.Index);
                    SendStep(0);
                }
                else
                {
                    Retry();
                }
            });
        }

        // In half of the worlds operators do not interrupt each other, so that a restore can last until the leader drops it.
        private bool MustWait() =>
            Draw.Of(fault.World.Seed, RandomStream.Swarm).At((int)FaultKind.Restore).At(ExclusivePart)
                .PerMille(Draw.OnlyValue, 500)
            && fault.World.Leader is int leader && fault.World.Node(leader).IsRestoring;

        private void Plan(LogIndex id)
        {
            byte[] state = _error == OperatorError.Truncates ? saved.Content[..^1].ToArray() : saved.Content.ToArray();
            if (_error == OperatorError.Corrupts)
            {
                // The last byte of the manifest's length, or its first tag. The archive's checksum covers all other corruption.
                state[sizeof(int) - draw.Below(RestoreKey.CorruptByte, 2)] = byte.MaxValue;
            }

            int parts = 1 + draw.Below(RestoreKey.Parts, 6);
            for (int part = 0; part < parts; part++)
            {
                int from = state.Length / parts * part;
                int to = part == parts - 1 ? state.Length : from + (state.Length / parts);
                _steps.Add(new RestoreSnapshotRequest(new(RestoreVerb.Write, id, (ulong)part), state.AsMemory(from..to)));
            }

            _steps.Add(new RestoreSnapshotRequest(new(RestoreVerb.Verify, id, (ulong)parts)));
            if (_error == OperatorError.WritesAfterVerify)
            {
                _steps.Add(new RestoreSnapshotRequest(new(RestoreVerb.Write, id, (ulong)parts), state.AsMemory(0, 1)));
                parts++;
            }

            // One in three states counts as coming from another cluster, with a longer log.
            LogIndex savedIndex = saved.Last.Index;
            if (draw.PerMille(RestoreKey.IsForeign, 333))
            {
                savedIndex += 100_000UL;
            }

            string caller = $"{draw.Below(RestoreKey.Caller, TokenFaults.NameCount)}";
            RestoreStep commit = new(RestoreVerb.Commit, id, (ulong)parts) { SavedIndex = savedIndex, Caller = caller };
            _steps.Add(new RestoreSnapshotRequest(commit));
            int at = draw.Below(RestoreKey.LastStep, _steps.Count);
            switch (_error)
            {
                case OperatorError.StopsEarly:
                    _steps.RemoveRange(at, _steps.Count - at);
                    break;
                case OperatorError.Abandons:
                    _steps.Insert(at, new RestoreSnapshotRequest(new(RestoreVerb.Abandon, id)));
                    break;
                case OperatorError.DuplicatesStep:
                    _steps.Insert(at, _steps[at] with { });
                    break;
                case OperatorError.SkipsStep:
                    _steps.RemoveAt(at);
                    break;
                case OperatorError.MovesLeadership:
                    _steps.Insert(at, new TransferLeadershipRequest(null, null));
                    break;
            }
        }

        // A rejection does not stop the operator, so that the later steps of a restore that has failed are tried, too.
        private void SendStep(int step)
        {
            if (step == _steps.Count)
            {
                Retry();
                return;
            }

            Duration pause = _error == OperatorError.Stalls && step < 3
                ? draw.At(step).Between(StepKey.Pause, _longPauseMin, _longPauseMax)
                : draw.At(step).Around(StepKey.Pause, Duration.Milliseconds(_error == OperatorError.Pipelines ? 5 : 50));
            fault.Later(pause, () =>
            {
                if (_error == OperatorError.Pipelines)
                {
                    fault.Send(NextServer(), _steps[step]);
                    SendStep(step + 1);
                }
                else
                {
                    fault.Send(NextServer(), _steps[step], _ => SendStep(step + 1));
                }
            });
        }

        // An operator who has pipelined the steps does not know yet how the restore ends.
        private void Retry()
        {
            if (_error is not (null or OperatorError.StopsEarly or OperatorError.Pipelines) && attempt < AttemptsMax)
            {
                new RestoreAttempt(fault, saved, draw.At((int)Part.NextAttempt), attempt + 1).Begin();
            }
        }

        private int NextServer() => draw.At(_requests++).Below(StepKey.Target, fault.World.ServerCount);
    }

    // Draw keys for a saved state that is restored.
    private abstract class RestoreKey : InjectionKey
    {
        public const ushort IsStale = 4;
        public const ushort Pause = 5;
        public const ushort Parts = 6;
        public const ushort HasError = 7;
        public const ushort LastStep = 8;
        public const ushort OperatorError = 9;
        public const ushort CorruptByte = 11;
        public const ushort IsForeign = 14;
        public const ushort Caller = 15;
    }

    // Draw keys for one step.
    private static class StepKey
    {
        public const ushort Target = 1;
        public const ushort Pause = 2;
    }
}
