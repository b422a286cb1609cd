using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Hosts an engine with tasks and connections of its own, for one incarnation of a server.</summary>
internal interface IEngineHost : IConsensusEngine
{
    /// <summary>The process in which the engine runs.</summary>
    SimProcess Process { get; }

    /// <summary>Runs one iteration of the server, which calls the engine.</summary>
    void Step(ServerNode node, ReadOnlySpan<ServerInput> inputs, MonoTime now);

    /// <summary>Ends the engine with its server.</summary>
    void Stop(StopKind kind);
}

/// <summary>How a server's process ends.</summary>
internal enum StopKind : byte
{
    /// <summary>The process disposes what it has opened.</summary>
    Graceful,

    /// <summary>No more code runs. The operating system closes the connections, and refuses new ones.</summary>
    Kill,

    /// <summary>No more code runs, and the machine sends nothing.</summary>
    PowerLoss,
}
