namespace RaftSim.Simulation;

/// <summary>
/// Lets some runs of consecutive requests come to one server at nearly the same time. The gap before such a crowd is longer, so
/// the average rate stays the same. Whether a request belongs to one follows from the seed and its number alone.
/// </summary>
internal sealed class Crowds(ulong seed, bool areOn)
{
    private const int Size = 5;
    private const int RequestPart = 0;

    private readonly Draw _draw = Draw.Of(seed, Concern.Crowd);

    /// <summary>Returns the draws that a request shares with its crowd; null if it comes alone.</summary>
    public Draw? Of(ulong request) => CrowdOf(request)?.At(RequestPart);

    /// <summary>The same, but only if the whole crowd makes the same kind of request.</summary>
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

    // The keys of one run of requests.
    private static class CrowdKey
    {
        public const ushort IsCrowd = 1;
        public const ushort IsAlike = 2;
        public const ushort Gap = 3;
    }
}
