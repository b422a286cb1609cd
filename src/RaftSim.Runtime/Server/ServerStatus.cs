using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Runtime;

/// <summary>
/// The status of a server at one moment. It is consistent, but may be outdated as soon as it is read.
/// </summary>
public sealed record ServerStatus
{
    /// <summary>The status of a server that has not read its data directory yet.</summary>
    public static ServerStatus Unknown { get; } = new();

    /// <summary>Whether the server has loaded its data directory and participates in the cluster.</summary>
    public bool IsStarted { get; init; }

    /// <summary>Its id.</summary>
    public ServerId Id { get; init; }

    /// <summary>The identity of its data directory.</summary>
    public DiskId Disk { get; init; }

    /// <summary>Its cluster; the default before it has joined one.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>Its role.</summary>
    public RaftRole Role { get; init; }

    /// <summary>Its term.</summary>
    public Term Term { get; init; }

    /// <summary>The leader of its term, as far as it knows; the default if it does not know.</summary>
    public ServerId Leader { get; init; }

    /// <summary>The position before the first entry of its log; (0, 0) when nothing was compacted.</summary>
    public LogPosition LogStart { get; init; }

    /// <summary>The last entry included in its latest snapshot; (0, 0) without one.</summary>
    public LogPosition Snapshot { get; init; }

    /// <summary>The last index of its log.</summary>
    public LogIndex LastIndex { get; init; }

    /// <summary>The last index that it knows to be committed.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>The last index that it has applied.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>The index at which the ACL records last changed; 0 if there are none.</summary>
    internal LogIndex AclRecordsIndex { get; init; }

    /// <summary>Whether it defers committed entries, including ACL changes, for example behind a slow state machine.</summary>
    internal bool HasApplyBacklog { get; init; }

    /// <summary>Whether it refuses stale reads, because it has not applied its stored log yet.</summary>
    internal bool IsReplaying { get; init; }

    /// <summary>Whether its state has diverged from that of the other servers.</summary>
    internal Divergence Divergence { get; init; }

    /// <summary>Why its state machine has failed the latest snapshot; <see langword="null"/> if it has not.</summary>
    internal string? SnapshotFailure { get; init; }

    /// <inheritdoc cref="Server.MembershipReasons.OutsideError"/>
    internal Server.ErrorReply? OutsideError { get; init; }

    /// <summary>Whether it is taking, fetching or restoring a snapshot.</summary>
    internal bool HasPendingSnapshot { get; init; }

    /// <summary>The index of the latest configuration in its log; 0 for none.</summary>
    public LogIndex ConfigurationIndex { get; init; }

    /// <summary>The latest configuration in its log, committed or not.</summary>
    public Configuration Configuration { get; init; } = Configuration.Empty;
}
