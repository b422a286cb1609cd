using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The first part of a snapshot, before the client sessions and the bytes of the user's state machine.</summary>
/// <param name="ConfigurationIndex">The index of the configuration that was in force at the snapshot's last entry.</param>
/// <param name="Configuration">That configuration, in the format of its entry.</param>
/// <param name="Autopilot">The autopilot settings; <see langword="null"/> if they had not been written yet.</param>
/// <param name="CreateIndex">The index of the entry that first wrote them; 0 for none.</param>
/// <param name="ModifyIndex">The index of the entry that last wrote them; 0 for none.</param>
/// <param name="ClusterTime">The session time: how long the cluster had been led, by its leaders' clocks.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SnapshotManifest(
    LogIndex ConfigurationIndex,
    ReadOnlyMemory<byte> Configuration,
    AutopilotConfig? Autopilot,
    LogIndex CreateIndex,
    LogIndex ModifyIndex,
    Duration ClusterTime)
{
    /// <summary>The records of the cluster, in the order of their names.</summary>
    public IReadOnlyList<ClusterRecord> Records { get; init; } = [];

    /// <summary>The index of the entry that last changed any record; 0 for none.</summary>
    public LogIndex RecordsIndex { get; init; }

    /// <inheritdoc cref="ClusterState.Clock"/>
    internal Duration Clock { get; init; }

    /// <inheritdoc cref="ClusterState.IndexShift"/>
    internal ulong IndexShift { get; init; }

    /// <inheritdoc cref="ClusterState.UsedVersion"/>
    internal int UsedVersion { get; init; }

    /// <summary>The checksum of the answers that led to the state. Archives and snapshots of older versions have none.</summary>
    internal RunningChecksum? Checksum { get; init; }

    /// <inheritdoc cref="SkipState.Agreed"/>
    internal Skip[] Skips { get; init; } = [];

    /// <summary>Whether nothing follows in the snapshot, because the sessions and the state are with the state machine.</summary>
    internal bool IsStub { get; init; }

    /// <inheritdoc cref="SessionUse.SessionTime"/>
    internal Duration SessionTime => ClusterTime;
}
