using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Creates the consensus module of one server, in place of the built-in <see cref="RaftNode"/>.</summary>
internal interface IConsensusEngine
{
    /// <summary>Whether the engine is an <see cref="IPagedConsensus"/>, so that its log may be of any length.</summary>
    internal bool IsLogPaged => false;

    /// <summary>
    /// Starts from the server's persisted state. It is called again after this server has written the first configuration of a
    /// new cluster. The state then contains only that entry, and the consensus module that was started before is no longer used.
    /// </summary>
    IConsensus Start(ConsensusStart start);
}

/// <summary>The initial state and settings of an engine.</summary>
/// <param name="Options">The settings of the server.</param>
/// <param name="Id">The ID of the server.</param>
/// <param name="Disk">The identity of its data directory.</param>
/// <param name="Recovered">The state recovered from the engine's durable log batches, and the latest snapshot.</param>
/// <param name="Now">The time.</param>
internal sealed record ConsensusStart(
    ServerOptions Options, ServerId Id, DiskId Disk, RecoveredState Recovered, MonoTime Now)
{
    /// <summary>
    /// Returns the effective address of a configured server, which differs from the configured one after the server has moved.
    /// For any other server, returns the address it was last heard from, or none. Only the server's event loop may call it, and
    /// not before <see cref="IConsensusEngine.Start"/> has returned.
    /// </summary>
    public Func<ServerId, ServerAddress> AddressOf { get; init; } = static _ => default;

    /// <summary>
    /// Returns the address at which the votes and acknowledgements of a server count, even while its removal is proposed. The
    /// address that it was last heard from may be a clone's. It has the restrictions of <see cref="AddressOf"/>.
    /// </summary>
    public Func<ConfiguredServer, ServerAddress> RouteTo { get; init; } = static server => server.Address;

    /// <summary>
    /// Returns whether a configured server is <see cref="Announcement.IsTooOld"/>, so that the engine must not send it requests
    /// over connections of its own. It has the restrictions of <see cref="AddressOf"/>.
    /// </summary>
    internal Func<ConfiguredServer, bool> IsTooOld { get; init; } = static _ => false;

    /// <inheritdoc cref="RaftOptions.DeliversOnlyDurable"/>
    internal bool DeliversOnlyDurable { get; init; }
}
