namespace RaftSim.Simulation.Faults;

/// <summary>Draw keys for the fault plan of a swarm world: for the plan as a whole, and for each kind.</summary>
internal static class PlanKey
{
    public const ushort IsIncluded = 1;
    public const ushort Level = 2;
    public const ushort Gap = 3;
    public const ushort Density = 4;
    public const ushort SpanMean = 6;
    public const ushort IgnoresSuspects = 7;
    public const ushort ExtraKinds = 20;
    public const ushort Rank = 21;
}
