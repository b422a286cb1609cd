using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults that run copied data directories beside their originals, as when a machine is cloned and both are switched on.
internal static class CopyFaults
{
    // The part of a copy's draw that belongs to its clients. The disturbances have the parts from 1 on.
    private const int RequestPart = 0;

    private static readonly Duration _lifeMin = Duration.Seconds(2);
    private static readonly Duration _lifeMean = Duration.Seconds(15);
    private static readonly Duration _disturbMean = Duration.Seconds(3);
    private static readonly Duration _askGap = Duration.Milliseconds(50);

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.CopiedDisk, 30, Copy),
    ];

    private static void Copy(FaultStrike strike)
    {
        SimWorld world = strike.World;
        int original = strike.LeaderOrServer;
        bool isInPlace = strike.Draw.PerMille(CopyKey.IsInPlace, 500) && world.Copies.MayCopy(original, isInPlace: true);
        if (world.Committed == LogIndex.Zero || !world.Copies.MayCopy(original, isInPlace))
        {
            return;
        }

        int copy = world.CopyDisk(original, isInPlace);
        strike.EndLater(_lifeMin + strike.Draw.Around(CopyKey.Life, _lifeMean), () => world.EndCopy(copy));
        Disturb(strike, original, copy, 1);
        Ask(strike, copy, 1);
    }

    // Gives other servers opportunities to wrongly accept the copy, by forcing elections and isolating the original. Also
    // restarts the copy.
    private static void Disturb(FaultStrike strike, int original, int copy, ulong count)
    {
        SimWorld world = strike.World;
        Draw draw = strike.Draw.At(copy).At(count);
        strike.Later(draw.Around(DisturbKey.Gap, _disturbMean), () =>
        {
            if (!world.IsHere(copy))
            {
                return;
            }

            Duration span = draw.Around(DisturbKey.Span, Duration.Seconds(1));
            switch (draw.Below(DisturbKey.Act, 4))
            {
                case 0 when world.Leader is int leader:
                    strike.CrashAndRestart(leader, span);
                    break;
                case 1:
                    NetworkFaults.CutOff(strike, original, span);
                    break;
                case 2:
                    strike.CrashAndRestart(copy, span);
                    break;
                default:
                    strike.KillAndRestart(copy, Duration.Milliseconds(100));
                    break;
            }

            Disturb(strike, original, copy, count + 1);
        });
    }

    // Lets clients that have the address of the copy write and read through it.
    private static void Ask(FaultStrike strike, int copy, ulong count)
    {
        Draw draw = strike.Draw.At(copy).At(RequestPart).At(count);
        strike.Later(draw.Around(RequestKey.Gap, _askGap), () =>
        {
            if (!strike.World.IsHere(copy))
            {
                return;
            }

            byte[] text = new byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(text, ulong.MaxValue - 1);
            BinaryPrimitives.WriteUInt64LittleEndian(text.AsSpan(sizeof(ulong)), draw.Key);
            strike.Ask(copy, draw.PerMille(RequestKey.IsWrite, 500) ? new ProposeRequest(text) : new QueryRequest(text));
            Ask(strike, copy, count + 1);
        });
    }

    // Draw keys for a copied disk.
    private abstract class CopyKey : StrikeKey
    {
        public const ushort IsInPlace = 5;
        public const ushort Life = 6;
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
