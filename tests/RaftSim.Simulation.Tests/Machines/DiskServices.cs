using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Worlds in which a state on disk meets the other features of services.</summary>
internal static class DiskServices
{
    public static SimOptions Of(string feature, SimOptions options) => feature switch
    {
        "wakes and watches" => options with
        {
            StateMachine = static () => new SingleFileMachine(new EventMachine()),
            Workload = Workload.Of(
                static random => EventMachine.PublishCommand((int)random.Below(3), 0, 1 + (long)random.Below(300)), _ => [1]),
        },
        "upgrades" => options with
        {
            StateMachine = static () => new SingleFileMachine(new VersionedMachine(1)),
            UpgradedStateMachine = static () => new SingleFileMachine(new VersionedMachine(2)),
            Workload = Workload.Of(static random => [(byte)(1 + random.Below(2))], _ => [0]),
        },
        _ => options with
        {
            StateMachine = static () => new SingleFileMachine(new ThrowingMachine()),
            Workload = Workload.Of(static _ => VersionedMachine.Add, _ => [0]) with { SessionsPerMille = 600 },
            FatalCommand = new byte[] { 0 },
        },
    };

    // It throws after the state has changed, so that state must never be persisted.
    private sealed class ThrowingMachine() : VersionedMachine(1)
    {
        public override int RequiredVersion(ReadOnlyMemory<byte> command) => 0;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            base.Apply(entry, result);
            ArgumentOutOfRangeException.ThrowIfZero(entry.Payload.Span[0], nameof(entry));
        }
    }
}
