using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// An operator saves the replicated state and restores it some time later, step by step, each through any server.
internal static class RestoreFaults
{
    private static readonly Duration _patience = Duration.Seconds(15);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Restore, 10, Save)];

    private static void Save(FaultStrike strike)
    {
        if (strike.Ask(strike.Server, new SaveSnapshotRequest(strike.Draw.PerMille(RestoreKey.IsStale, 250))) is { } asked)
        {
            strike.When(() => asked.IsOver, _patience, () =>
            {
                if (asked.Reply is SavedPartReply { IsLast: true } saved)
                {
                    strike.OnEffect();
                    Duration pause = strike.Draw.Around(RestoreKey.Pause, Duration.Seconds(3));
                    strike.Later(pause, () => new Restoring(strike, saved).Begin());
                }
            });
        }
    }

    private sealed class Restoring(FaultStrike strike, SavedPartReply saved)
    {
        private readonly int _parts = 1 + strike.Draw.Below(RestoreKey.Parts, 6);

        // One in eight callers gives up before the end, and one in eight has a truncated state.
        private readonly ulong _lastStep =
            strike.Draw.PerMille(RestoreKey.GivesUp, 125) ? strike.Draw.Below(RestoreKey.LastStep, 8UL) : ulong.MaxValue;

        private readonly ReadOnlyMemory<byte> _state =
            strike.Draw.PerMille(RestoreKey.IsTruncated, 125) ? saved.Content[..^1] : saved.Content;

        // One in three states counts as coming from another cluster, with a longer log.
        private readonly LogIndex _savedIndex =
            saved.Last.Index + (strike.Draw.PerMille(RestoreKey.IsForeign, 333) ? 100_000UL : 0);

        private LogIndex _name;
        private ulong _steps;

        public void Begin() => Ask(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine), index =>
        {
            _name = index;
            Write(0);
        });

        private void Write(int part)
        {
            if (part == _parts)
            {
                Ask(new(RestoreVerb.Verify, _name, (ulong)_parts), default, _ =>
                    Ask(new(RestoreVerb.Commit, _name, (ulong)_parts) { SavedIndex = _savedIndex }, default, _ => { }));
                return;
            }

            int bytes = _state.Length / _parts;
            ReadOnlyMemory<byte> content = _state[(part * bytes)..];
            content = part == _parts - 1 ? content : content[..bytes];
            Ask(new(RestoreVerb.Write, _name, (ulong)part), content, _ => Write(part + 1));
        }

        private void Ask(RestoreStep step, ReadOnlyMemory<byte> payload, Action<LogIndex> next)
        {
            int server = strike.Draw.At(_steps).Below(RestoreKey.Asked, strike.World.ServerCount);
            if (_steps++ < _lastStep && strike.Ask(server, new RestoreSnapshotRequest(step, payload)) is { } asked)
            {
                strike.When(() => asked.IsOver, _patience, () =>
                {
                    if (asked.Reply is CommandReply done)
                    {
                        next(done.Index);
                    }
                });
            }
        }
    }

    // The keys of a saved state that is restored.
    private abstract class RestoreKey : StrikeKey
    {
        public const ushort IsStale = 4;
        public const ushort Pause = 5;
        public const ushort Parts = 6;
        public const ushort GivesUp = 7;
        public const ushort LastStep = 8;
        public const ushort IsTruncated = 9;
        public const ushort Asked = 13;
        public const ushort IsForeign = 14;
    }
}
