using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>
/// A command in the log: what it does, which request it comes from, and the leader's clock when it was proposed.
/// </summary>
internal closed record ClusterCommand
{
    /// <summary>The lowest level at which results and events keep a null array of bytes.</summary>
    internal const int NullBytesLevel = 5;

    /// <summary>The lowest level at which a restore keeps deleted tokens deleted.</summary>
    internal const int RevocationsLevel = 7;

    /// <summary>The lowest level whose snapshots keep the description of the commands' type.</summary>
    internal const int StoredTypesLevel = 7;

    /// <summary>The lowest level that has format 2 of the <see cref="RunningChecksum"/>, and restarts it on request.</summary>
    internal const int ChecksumRestartLevel = 7;

    /// <summary>The level of release 0.14.0. Every member is assumed to have it, because a lower one is refused.</summary>
    internal const int OldestLevel = 6;

    /// <summary>
    /// The level of this release. It grows with each new kind of request or command, so that a leader can wait until every server
    /// is upgraded.
    /// </summary>
    internal const int CurrentLevel = 7;

    /// <summary>Identifies the request that the command comes from.</summary>
    public required CommandId Id { get; init; }

    /// <summary>The leader's wall clock when the command was proposed.</summary>
    public required WallTime Time { get; init; }

    /// <summary>The leader's <see cref="ClusterState.Clock"/>; zero if that has not started, or the command needs none.</summary>
    internal Duration Clock { get; init; }

    /// <summary>The <see cref="IStateMachine.CodeVersion"/> that a server needs to apply the command.</summary>
    internal int RequiredVersion { get; init; }

    /// <summary>
    /// Whether its result and events keep a null array of bytes even if the log has not recorded <see cref="NullBytesLevel"/>.
    /// </summary>
    internal bool RequiresNullBytes { get; init; }

    /// <summary>See <see cref="ShortenedCommand"/>. Empty if the payload is the whole command.</summary>
    internal ReadOnlyMemory<byte> RemovedParts { get; init; }
}

/// <summary>Advances the cluster time for a state machine with a pending wake-up, when no other command does.</summary>
internal sealed record TickCommand : ClusterCommand;

/// <summary>Raises the <see cref="ClientIndexes"/>. Only an offline recovery writes it.</summary>
/// <param name="Above">The client index of this entry will be higher.</param>
internal sealed record RaiseIndexCommand(LogIndex Above) : ClusterCommand;

/// <summary>A command of the user's state machine.</summary>
/// <param name="Payload">The command.</param>
internal sealed record UserCommand(ReadOnlyMemory<byte> Payload) : ClusterCommand
{
    /// <summary>Its idempotency key; <see langword="null"/> for none.</summary>
    public KeyUse? Key { get; init; }
}

/// <summary>Opens, renews or closes a client session, or applies a command within one.</summary>
/// <param name="Use">What it does with the session.</param>
/// <param name="Payload">The command of the user's state machine; empty if the session is only opened, renewed or closed.</param>
internal sealed record SessionCommand(SessionUse Use, ReadOnlyMemory<byte> Payload) : ClusterCommand;

/// <summary>Writes the first autopilot configuration; does nothing if one exists.</summary>
/// <param name="Config">The settings.</param>
internal sealed record InitializeAutopilotCommand(AutopilotConfig Config) : ClusterCommand
{
    /// <summary>If set, replaces <see cref="ClusterState.CommonVersion"/>, even if a configuration exists.</summary>
    internal SupportedVersion? CommonVersion { get; init; }

    /// <summary>The <see cref="TypeDescription"/> of the commands of this term; empty for none.</summary>
    internal string CommandTypes { get; init; } = "";

    /// <summary>The restart that the leader asks for. A change of the common <c>CodeVersion</c> implies one.</summary>
    internal ChecksumRestart ChecksumRestart { get; init; }
}

/// <summary>Replaces the autopilot configuration.</summary>
/// <param name="Config">The settings.</param>
/// <param name="Cas">Apply only if a configuration exists and has this ModifyIndex; <see langword="null"/>: always.</param>
internal sealed record SetAutopilotCommand(AutopilotConfig Config, ulong? Cas) : ClusterCommand;

/// <summary>One step of replacing the replicated state with a saved one.</summary>
/// <param name="Step">The step.</param>
/// <param name="Payload">
/// For Begin: the <see cref="IStateMachine.SnapshotName"/> of the saved state. For Write: a part of that state. Otherwise empty.
/// </param>
internal sealed record RestoreCommand(RestoreStep Step, ReadOnlyMemory<byte> Payload) : ClusterCommand;

/// <summary>Writes or deletes ACL records, all or none.</summary>
/// <param name="Writes">The writes; each name occurs only once.</param>
internal sealed record WriteRecordsCommand(IReadOnlyList<RecordWrite> Writes) : ClusterCommand;
