using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The first part of a snapshot, before the client sessions and the bytes of the user's state machine.</summary>
/// <param name="ConfigurationIndex">The index of the configuration that was in force at the snapshot's last entry.</param>
/// <param name="Configuration">That configuration, in the format of its entry.</param>
/// <param name="Autopilot">The autopilot settings; <see langword="null"/> if they had not been written yet.</param>
/// <param name="CreateIndex">The index of the entry that first wrote them; 0 for none.</param>
/// <param name="ModifyIndex">The index of the entry that last wrote them; 0 for none.</param>
/// <param name="ClusterTime">The session time: the total time with a leader, measured by the leaders' clocks.</param>
internal sealed record SnapshotManifest(
    LogIndex ConfigurationIndex,
    ReadOnlyMemory<byte> Configuration,
    AutopilotConfig? Autopilot,
    LogIndex CreateIndex,
    LogIndex ModifyIndex,
    Duration ClusterTime)
{
    /// <summary>In an archive: the cluster that it comes from. Those of release 0.14.0 and earlier lack it.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The cluster records, sorted by name.</summary>
    public IReadOnlyList<ClusterRecord> Records { get; init; } = [];

    /// <summary>The index of the entry that last changed any record; 0 for none.</summary>
    public LogIndex RecordsIndex { get; init; }

    /// <inheritdoc cref="ClusterState.Clock"/>
    internal Duration Clock { get; init; }

    /// <inheritdoc cref="ClusterState.HasUsedKeys"/>
    internal bool HasUsedKeys { get; init; }

    /// <inheritdoc cref="ClusterState.HasKeptRevocations"/>
    internal bool HasKeptRevocations { get; init; }

    /// <inheritdoc cref="ClusterState.RestoreIndexOffset"/>
    internal ulong RestoreIndexOffset { get; init; }

    /// <inheritdoc cref="ClusterState.IndexFloor"/>
    internal LogIndex IndexFloor { get; init; }

    /// <inheritdoc cref="ClusterState.RestoredAt"/>
    internal LogIndex RestoredAt { get; init; }

    /// <inheritdoc cref="ClusterState.UsedVersion"/>
    internal int UsedVersion { get; init; }

    /// <inheritdoc cref="ClusterState.CommonVersion"/>
    internal SupportedVersion CommonVersion { get; init; }

    /// <summary>The running checksum of all command results so far. Archives and snapshots of older versions have none.</summary>
    internal RunningChecksum? Checksum { get; init; }

    /// <summary>The <see cref="SimpleStateMachine.StateTypes"/> of the version that has saved the state.</summary>
    internal string StateTypes { get; init; } = "";

    /// <inheritdoc cref="ClusterState.CommandTypes"/>
    internal RecordedTypes? CommandTypes { get; init; }

    /// <inheritdoc cref="SkipState.Agreed"/>
    internal Skip[] Skips { get; init; } = [];

    /// <inheritdoc cref="SkipState.Floor"/>
    internal LogIndex SkipFloor { get; init; }

    /// <summary>
    /// Whether the snapshot has only this manifest, because the state machine itself stores the sessions and the state.
    /// </summary>
    internal bool IsMetadataOnly { get; init; }

    /// <inheritdoc cref="SessionUse.SessionTime"/>
    internal Duration SessionTime => ClusterTime;

    /// <summary>Returns the client index of an entry in the log that the state comes from, without overflowing.</summary>
    internal LogIndex ClientIndexOf(LogIndex index) =>
        new((ulong)UInt128.Min((UInt128)index.Value + RestoreIndexOffset, long.MaxValue));
}
