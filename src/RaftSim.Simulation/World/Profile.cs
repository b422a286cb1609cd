namespace RaftSim.Simulation;

/// <summary>
/// What a world is for, and so what is checked in it. Each profile includes those before it. <see cref="WorldCheckers"/> and
/// <see cref="SeedRun"/> say from which one on each checker and each step applies.
/// </summary>
internal enum Profile : byte
{
    /// <summary>Nothing is compared, so the servers may form several clusters.</summary>
    Bare,

    /// <summary>Only commits, elections and times are recorded: for what-if, and for scripts that judge for themselves.</summary>
    Story,

    /// <summary>What a state machine and its callers can see is checked: for <see cref="ServiceTest{TMachine}"/>.</summary>
    Service,

    /// <summary>All checkers watch the servers, and the trace hash covers the contents of messages.</summary>
    Checked,

    /// <summary>The seed has drawn the world. It also gets rare requests, and further checks at the end.</summary>
    Explored,
}
