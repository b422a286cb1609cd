using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults that run a clone of a server (a copy of its data directory) beside the original, as when a machine is cloned.
internal static class CloneFaults
{
    // The sub-stream of a clone's draw for its clients. The disturbances use the sub-streams from 1 on.
    private const int RequestPart = 0;

    private static readonly Duration _lifetimeMin = Duration.Seconds(2);
    private static readonly Duration _lifetimeMean = Duration.Seconds(15);
    private static readonly Duration _disturbMean = Duration.Seconds(3);
    private static readonly Duration _requestInterval = Duration.Milliseconds(50);

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.CopiedDisk, 30, InjectClone),
    ];

    private static void InjectClone(FaultContext fault)
    {
        World world = fault.World;
        int original = fault.LeaderOrServer;
        bool isInPlace = fault.Draw.PerMille(CloneKey.IsInPlace, 500) && world.Clones.CanClone(original, isInPlace: true);
        if (world.Committed == LogIndex.Zero || !world.Clones.CanClone(original, isInPlace))
        {
            return;
        }

        int clone = world.Clones.StartClone(original, isInPlace);
        fault.EndLater(_lifetimeMin + fault.Draw.Around(CloneKey.Lifetime, _lifetimeMean), () => world.Clones.StopClone(clone));
        Disturb(fault, original, clone, 1);
        SendRequests(fault, clone, 1);
    }

    // Gives other servers opportunities to wrongly accept the clone, by forcing elections and isolating the original. Also
    // restarts the clone.
    private static void Disturb(FaultContext fault, int original, int clone, ulong count)
    {
        World world = fault.World;
        Draw draw = fault.Draw.At(clone).At(count);
        fault.Later(draw.Around(DisturbKey.Gap, _disturbMean), () =>
        {
            if (!world.IsPresent(clone))
            {
                return;
            }

            Duration span = draw.Around(DisturbKey.Span, Duration.Seconds(1));
            switch (draw.Below(DisturbKey.Act, 4))
            {
                case 0 when world.Leader is int leader:
                    fault.CrashAndRestart(leader, span);
                    break;
                case 1:
                    NetworkFaults.IsolateFor(fault, original, span);
                    break;
                case 2:
                    fault.CrashAndRestart(clone, span);
                    break;
                default:
                    fault.KillAndRestart(clone, Duration.Milliseconds(100));
                    break;
            }

            Disturb(fault, original, clone, count + 1);
        });
    }

    // Lets clients that have the address of the clone write and read through it.
    private static void SendRequests(FaultContext fault, int clone, ulong count)
    {
        Draw draw = fault.Draw.At(clone).At(RequestPart).At(count);
        fault.Later(draw.Around(RequestKey.Gap, _requestInterval), () =>
        {
            if (!fault.World.IsPresent(clone))
            {
                return;
            }

            byte[] payload = new byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(payload, ulong.MaxValue - 1);
            BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(sizeof(ulong)), draw.Key);
            fault.Send(clone, draw.PerMille(RequestKey.IsWrite, 500) ? new ProposeRequest(payload) : new QueryRequest(payload));
            SendRequests(fault, clone, count + 1);
        });
    }

    // Draw keys for a clone.
    private abstract class CloneKey : InjectionKey
    {
        public const ushort IsInPlace = 5;
        public const ushort Lifetime = 6;
    }

    // Draw keys for one disturbance.
    private static class DisturbKey
    {
        public const ushort Gap = 1;
        public const ushort Span = 2;
        public const ushort Act = 3;
    }

    // Draw keys for one request.
    private static class RequestKey
    {
        public const ushort Gap = 1;
        public const ushort IsWrite = 2;
    }
}
