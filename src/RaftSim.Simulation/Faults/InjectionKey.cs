namespace RaftSim.Simulation.Faults;

/// <summary>
/// Draw keys for one fault injection, shared by all kinds of faults. Each kind declares its own keys in a nested class that
/// derives from this one.
/// </summary>
internal abstract class InjectionKey
{
    public const ushort Gap = 1;
    public const ushort Server = 2;
    public const ushort Span = 3;
    public const ushort Other = 4;
    public const ushort FirstGap = 5;
    public const ushort PrefersLeader = 10;

    /// <summary>The first key of a random order of all servers. It is followed by one for each further server.</summary>
    public const ushort Order = 16;
}

/// <summary>Draw keys for a fault that draws its severity: a count, a factor or a duration.</summary>
internal abstract class SeverityKey : InjectionKey
{
    public const ushort Severity = 5;
}

/// <summary>Draw keys for a fault that waits for an event as an <see cref="IFaultTrigger"/>.</summary>
internal abstract class TriggerKey : InjectionKey
{
    public const ushort TriggerSpan = 9;
}

/// <summary>Draw keys for a part of an injection: what happens to one server, in one round, or at one query.</summary>
internal static class FaultPartKey
{
    public const ushort Late = 1;
    public const ushort Down = 3;
    public const ushort LoopDown = 4;
    public const ushort ShortDown = 6;
    public const ushort QueryGap = 9;
    public const ushort IsGraceful = 11;
}
