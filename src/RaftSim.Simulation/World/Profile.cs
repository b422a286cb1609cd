namespace RaftSim.Simulation;

/// <summary>
/// The checking level of a world. Each profile includes those before it. <see cref="WorldCheckers"/> and <see cref="SeedRun"/>
/// define the minimum profile for each checker and each step.
/// </summary>
internal enum Profile : byte
{
    /// <summary>Nothing is checked, so the servers may form several clusters.</summary>
    Unchecked,

    /// <summary>Only commits, elections and times are recorded: for what-if, and for scripts with their own assertions.</summary>
    RecordOnly,

    /// <summary>Checks what a state machine and its clients can observe. Used by <see cref="ServiceTest{TMachine}"/>.</summary>
    Service,

    /// <summary>All checkers watch the servers, and the trace hash covers the contents of messages.</summary>
    Checked,

    /// <summary>A swarm world, drawn from the seed. It also gets rare requests, and additional checks at the end.</summary>
    Swarm,
}
