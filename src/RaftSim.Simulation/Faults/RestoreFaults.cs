using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// An operator saves the replicated state and restores it some time later, step by step, each through any server. Tokens change
// before the save, and between the two.
internal static class RestoreFaults
{
    private const int MannersPart = 0;
    private const int AttemptsMax = 4;

    // A leader waits 30 s for each step, so none of these pauses is too long, but two of them may be.
    private static readonly Duration _longPauseMin = Duration.Seconds(10);
    private static readonly Duration _longPauseMax = Duration.Seconds(23);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Restore, 10, Save, PerMille: 300)];

    // The errors that a simulated operator makes. The restore must be atomic regardless.
    private enum Slip
    {
        Truncates,
        Damages,
        GivesUp,
        Abandons,
        RepeatsStep,
        SkipsStep,
        Hurries,
        Dawdles,
        WritesAfterCheck,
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

    private static void Save(FaultStrike strike)
    {
        Draw draw = strike.Draw;
        ChangeTokens(strike, Part.TokensBefore);
        SaveFaults.Save(strike, draw.At((int)Part.Saving), draw.PerMille(RestoreKey.IsStale, 250), isHurried: true, saved =>
        {
            strike.OnEffect();
            ChangeTokens(strike, Part.TokensBetween);
            strike.Later(draw.Around(RestoreKey.Pause, Duration.Seconds(3)), new Restoring(strike, saved, draw, 1).Begin);
        });
    }

    // Shrinking cannot take these requests out of an injection, and they test nothing in a user-supplied state machine.
    private static void ChangeTokens(FaultStrike strike, Part part)
    {
        if (!strike.World.Commands.HasOwnCommands)
        {
            TokenFaults.Manage(strike, strike.Draw.At((int)part), static () => { });
        }
    }

    private sealed class Restoring(FaultStrike strike, SavedPartReply saved, Draw draw, int attempt)
    {
        private readonly Slip? _slip = draw.PerMille(RestoreKey.Slips, attempt == 1 ? 600 : 800)
            ? (Slip)draw.Below(RestoreKey.Slip, (int)Slip.NamesOtherMachine + 1)
            : null;

        private readonly List<ServerRequest> _steps = [];
        private int _requests;

        public void Begin()
        {
            if (attempt == 1 && MustWait())
            {
                return;
            }

            byte[] machine = Encoding.UTF8.GetBytes(_slip == Slip.NamesOtherMachine ? "AnotherMachine" : saved.StateMachine);
            RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin) { Bytes = saved.Content.Length }, machine);
            strike.Ask(NextServer(), begin, reply =>
            {
                if (reply is CommandReply begun)
                {
                    Plan(begun.Index);
                    Take(0);
                }
                else
                {
                    TryAgain();
                }
            });
        }

        // In half of the worlds operators do not interrupt each other, so that a restore can last until the leader drops it.
        private bool MustWait() =>
            Draw.Of(strike.World.Seed, Concern.Swarm).At((int)FaultKind.Restore).At(MannersPart).PerMille(Draw.OnlyValue, 500)
            && strike.World.Leader is int leader && strike.World.Node(leader).IsRestoring;

        private void Plan(LogIndex name)
        {
            byte[] state = saved.Content[..^(_slip == Slip.Truncates ? 1 : 0)].ToArray();
            if (_slip == Slip.Damages)
            {
                // The last byte of the manifest's length, or its first tag. The archive's checksum covers all other corruption.
                state[sizeof(int) - draw.Below(RestoreKey.Damaged, 2)] = byte.MaxValue;
            }

            int parts = 1 + draw.Below(RestoreKey.Parts, 6);
            for (int part = 0; part < parts; part++)
            {
                (int from, int to) = (state.Length / parts * part, state.Length / parts * (part + 1));
                _steps.Add(new RestoreSnapshotRequest(
                    new(RestoreVerb.Write, name, (ulong)part), part == parts - 1 ? state[from..] : state[from..to]));
            }

            _steps.Add(new RestoreSnapshotRequest(new(RestoreVerb.Verify, name, (ulong)parts)));
            if (_slip == Slip.WritesAfterCheck)
            {
                _steps.Add(new RestoreSnapshotRequest(new(RestoreVerb.Write, name, (ulong)parts++), state.AsMemory(0, 1)));
            }

            // One in three states counts as coming from another cluster, with a longer log.
            LogIndex savedIndex = saved.Last.Index + (draw.PerMille(RestoreKey.IsForeign, 333) ? 100_000UL : 0);
            _steps.Add(new RestoreSnapshotRequest(new(RestoreVerb.Commit, name, (ulong)parts) { SavedIndex = savedIndex }));
            int at = draw.Below(RestoreKey.LastStep, _steps.Count);
            switch (_slip)
            {
                case Slip.GivesUp:
                    _steps.RemoveRange(at, _steps.Count - at);
                    break;
                case Slip.Abandons:
                    _steps.Insert(at, new RestoreSnapshotRequest(new(RestoreVerb.Abandon, name)));
                    break;
                case Slip.RepeatsStep:
                    _steps.Insert(at, _steps[at] with { });
                    break;
                case Slip.SkipsStep:
                    _steps.RemoveAt(at);
                    break;
                case Slip.MovesLeadership:
                    _steps.Insert(at, new TransferLeadershipRequest(null, null));
                    break;
            }
        }

        // A rejection does not stop the operator, so that the later steps of a restore that has failed are tried, too.
        private void Take(int step)
        {
            if (step == _steps.Count)
            {
                TryAgain();
                return;
            }

            Duration pause = _slip == Slip.Dawdles && step < 3
                ? draw.At(step).Between(StepKey.Pause, _longPauseMin, _longPauseMax)
                : draw.At(step).Around(StepKey.Pause, Duration.Milliseconds(_slip == Slip.Hurries ? 5 : 50));
            strike.Later(pause, () =>
            {
                if (_slip == Slip.Hurries)
                {
                    strike.Ask(NextServer(), _steps[step]);
                    Take(step + 1);
                }
                else
                {
                    strike.Ask(NextServer(), _steps[step], _ => Take(step + 1));
                }
            });
        }

        // An operator who has pipelined the steps does not know yet how the restore ends.
        private void TryAgain()
        {
            if (_slip is not (null or Slip.GivesUp or Slip.Hurries) && attempt < AttemptsMax)
            {
                new Restoring(strike, saved, draw.At((int)Part.NextAttempt), attempt + 1).Begin();
            }
        }

        private int NextServer() => draw.At(_requests++).Below(StepKey.Asked, strike.World.ServerCount);
    }

    // Draw keys for a saved state that is restored.
    private abstract class RestoreKey : StrikeKey
    {
        public const ushort IsStale = 4;
        public const ushort Pause = 5;
        public const ushort Parts = 6;
        public const ushort Slips = 7;
        public const ushort LastStep = 8;
        public const ushort Slip = 9;
        public const ushort Damaged = 11;
        public const ushort IsForeign = 14;
    }

    // Draw keys for one step.
    private static class StepKey
    {
        public const ushort Asked = 1;
        public const ushort Pause = 2;
    }
}
