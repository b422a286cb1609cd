using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Simulation.Recovery;

/// <summary>The log of a stopped server, as <c>raftsim storage</c> reads and recovers it for one engine.</summary>
internal interface IOfflineLog
{
    /// <summary>The engine's entries, term and vote, with the server's identity and snapshot.</summary>
    LogReading Reading { get; }

    /// <summary>What <c>raftsim storage inspect</c> shows.</summary>
    LogContents Contents { get; }

    /// <summary>The configuration that precedes all entries; empty if the engine stores none outside its log.</summary>
    Configuration InitialConfiguration { get; }

    /// <summary>Whether the engine may count a majority among other servers than the latest configuration's voters.</summary>
    bool IsChangingMembers { get; }

    /// <summary>Prepares a recovery. Returns <see langword="null"/> and the reason if this is not possible.</summary>
    PlannedRecovery? Plan(IReadOnlyList<ServerAddress> addresses, WallTime now, Prng prng, out string problem);
}

/// <summary>What <c>raftsim storage recover</c> is about to do.</summary>
/// <param name="Batch">The batch that it appends.</param>
/// <param name="IsMajority">Whether it tells the operator that the server can lead without a recovery.</param>
internal sealed record PlannedRecovery(LogBatch Batch, bool IsMajority)
{
    /// <summary>How many no-ops the engine needs besides the raise of the indexes and the configuration.</summary>
    public int Noops { get; init; }
}
