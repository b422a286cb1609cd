namespace RaftSim.Simulation;

/// <summary>
/// Turns some groups of consecutive requests into bursts, which reach one server at nearly the same time. The gap before a burst
/// is longer, so the average rate is unchanged. Whether a request is in a burst depends only on the seed and its number.
/// </summary>
internal sealed class Crowds(ulong seed, bool areOn)
{
    private const int Size = 5;
    private const int RequestPart = 0;

    private readonly Draw _draw = Draw.Of(seed, Concern.Crowd);

    /// <summary>Returns the draws that a request shares with its burst; null if it is not in one.</summary>
    public Draw? Of(ulong request) => CrowdOf(request)?.At(RequestPart);

    /// <summary>Like <see cref="Of"/>, but only if all requests of the burst are of the same kind.</summary>
    public Draw? KindOf(ulong request) => CrowdOf(request)?.PerMille(CrowdKey.IsAlike, 600) == true ? Of(request) : null;

    /// <summary>Returns the average gap before a request.</summary>
    public Duration GapBefore(ulong request, Duration usual) => CrowdOf(request) switch
    {
        null => usual,
        _ when request % Size == 0 => usual * Size,
        Draw crowd => Duration.Microseconds(20L << crowd.Below(CrowdKey.Gap, 7)),
    };

    private Draw? CrowdOf(ulong request) =>
        areOn && _draw.At(request / Size) is var crowd && crowd.PerMille(CrowdKey.IsCrowd, 200) ? crowd : null;

    // Draw keys for one group of requests.
    private static class CrowdKey
    {
        public const ushort IsCrowd = 1;
        public const ushort IsAlike = 2;
        public const ushort Gap = 3;
    }
}
