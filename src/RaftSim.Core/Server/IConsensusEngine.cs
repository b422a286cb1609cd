using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Creates the consensus of one server, in place of the built-in <see cref="RaftNode"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IConsensusEngine
{
    /// <summary>
    /// Whether the engine supports servers without a vote, on every server of the cluster. Only a leader asks, and the answer
    /// may change. While it is false, a new server may get a vote as soon as it is added. So it is added only after it has been
    /// stable, read replicas are not admitted, and autopilot treats zones and upgrade migration as switched off.
    /// </summary>
    bool HasNonVoters { get; }

    /// <summary>
    /// Starts from what the server has on disk. It is called again after this server has written the first configuration of
    /// a new cluster. The state then contains only that entry, and the consensus that was started before is no longer used.
    /// </summary>
    IConsensus Start(ConsensusStart start);
}

/// <summary>What an engine starts from.</summary>
/// <param name="Options">The settings of the server.</param>
/// <param name="Id">The id of the server.</param>
/// <param name="Disk">The identity of its data folder.</param>
/// <param name="Recovered">
/// What the disk holds of the batches that the engine gave to the server, and the latest snapshot.
/// </param>
/// <param name="Now">The time.</param>
public sealed record ConsensusStart(
    ServerOptions Options, ServerId Id, DiskId Disk, RecoveredState Recovered, MonoTime Now)
{
    /// <summary>
    /// Returns the address from which a configured server counts, which differs from the configured one after it has moved. For
    /// another server, returns where it was last heard, or none. Only the server's loop may call it, and not before
    /// <see cref="IConsensusEngine.Start"/> has returned.
    /// </summary>
    public Func<ServerId, ServerAddress> AddressOf { get; init; } = static _ => default;
}
