namespace RaftSim.Simulation;

/// <summary>
/// Turns some groups of consecutive requests into bursts, which reach one server at nearly the same time. The gap before a burst
/// is longer, so the average rate is unchanged. Whether a request is in a burst depends only on the seed and its number.
/// </summary>
internal sealed class RequestBursts(ulong seed, bool isOn)
{
    private const int Size = 5;

    // The sub-stream of a burst's draw that its requests share.
    private const int RequestPart = 0;

    private readonly Draw _draw = Draw.Of(seed, RandomStream.RequestBurst);

    /// <summary>Returns the draws that a request shares with its burst; null if it is not in one.</summary>
    public Draw? Of(ulong request) => BurstOf(request)?.At(RequestPart);

    /// <summary>Like <see cref="Of"/>, but only if all requests of the burst are of the same kind.</summary>
    public Draw? KindOf(ulong request) => BurstOf(request)?.PerMille(BurstKey.IsSameKind, 600) == true ? Of(request) : null;

    /// <summary>Returns the average gap before a request.</summary>
    public Duration GapBefore(ulong request, Duration meanGap) => BurstOf(request) switch
    {
        null => meanGap,
        _ when request % Size == 0 => meanGap * Size,
        Draw burst => Duration.Microseconds(20L << burst.Below(BurstKey.Gap, 7)),
    };

    private Draw? BurstOf(ulong request)
    {
        if (!isOn)
        {
            return null;
        }

        Draw burst = _draw.At(request / Size);
        return burst.PerMille(BurstKey.IsBurst, 200) ? burst : null;
    }

    // Draw keys for one group of requests.
    private static class BurstKey
    {
        public const ushort IsBurst = 1;
        public const ushort IsSameKind = 2;
        public const ushort Gap = 3;
    }
}
