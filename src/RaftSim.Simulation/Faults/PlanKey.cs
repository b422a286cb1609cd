namespace RaftSim.Simulation.Faults;

/// <summary>The keys of the faults in a swarm's world: of all together, and of each kind.</summary>
internal static class PlanKey
{
    public const ushort IsIncluded = 1;
    public const ushort Level = 2;
    public const ushort Gap = 3;
    public const ushort Density = 4;
    public const ushort SpanMean = 6;
    public const ushort IsReckless = 7;
    public const ushort Companions = 20;
    public const ushort Rank = 21;
}
