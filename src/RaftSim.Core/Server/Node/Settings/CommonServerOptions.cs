using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// The settings that a server in your program (<c>RaftServerOptions</c>) and a simulated one (<see cref="ServerOptions"/>) have
/// in common.
/// </summary>
public abstract record CommonServerOptions : ConsensusOptions
{
    private static readonly string _libraryVersion = typeof(CommonServerOptions).Assembly.GetName().Version!.ToString(3);

    private protected CommonServerOptions()
    {
    }

    /// <summary>Its name, without region: letters, digits, <c>-</c>, <c>_</c> and <c>.</c>. Required.</summary>
    public string Name { get; set; } = "";

    /// <summary>Its region: letters, digits, <c>-</c>, <c>_</c> and <c>.</c>. Default <c>global</c>.</summary>
    [Setting(SettingGroup.General, "The region of the servers", Placeholder = "REGION")]
    public string Region { get; set; } = "global";

    /// <summary>Its ID; if none is given, the ID in its data directory, or a UUID created at its first start.</summary>
    public ServerId Id { get; set; }

    /// <summary>
    /// Whether a server that belongs to no cluster waits for a <see cref="JoinRequest"/>, here or on a member, instead
    /// of bootstrapping a cluster. Default: false.
    /// </summary>
    public bool WaitToJoin { get; set; }

    /// <summary>Its build version, as reported to autopilot. Default: the version of this library.</summary>
    public string Version { get; set; } = _libraryVersion;

    /// <summary>
    /// The autopilot settings that this server writes if it is the very first leader. The API changes them later.
    /// </summary>
    public AutopilotConfig InitialAutopilot
    {
        get;

        // This makes a copy, because .NET's configuration binder writes into the record that it finds here.
        set => field = value is null ? null! : value with { };
    } = AutopilotConfig.Default;

    /// <summary>Time between autopilot states. Positive; default 2 s.</summary>
    [Setting(SettingGroup.AutopilotLoop, "Time between autopilot's health checks", Min = SettingAttribute.Positive)]
    public Duration AutopilotStateInterval { get; set; } = Duration.Seconds(2);

    /// <summary>Time between reconcile and prune rounds. Positive; default 10 s.</summary>
    [Setting(SettingGroup.AutopilotLoop, "Time between autopilot's rounds of promotion and cleanup",
        Min = SettingAttribute.Positive)]
    public Duration AutopilotReconcileInterval { get; set; } = Duration.Seconds(10);

    /// <summary>
    /// Whether this server's autopilot promotes, demotes and removes servers and transfers leadership while this server leads. It
    /// evaluates health in any case. Default: true. Source: raft-autopilot, EnableReconciliation.
    /// </summary>
    [Setting(SettingGroup.AutopilotLoop,
        "Let autopilot promote, demote and remove servers and transfer leadership; if false, it only checks health",
        Name = "autopilot-reconciliation")]
    public bool ReconciliationEnabled { get; set; } = true;

    /// <summary>
    /// Time between announcements to the leader, or to all initial peers while there is no leader. Positive; default 1 s.
    /// </summary>
    [Setting(SettingGroup.Timing, "Time between a server's announcements to its peers", Min = SettingAttribute.Positive)]
    public Duration AnnounceInterval { get; set; } = Duration.Seconds(1);

    /// <summary>
    /// How long a server with an empty data directory listens before it bootstraps a cluster. If a cluster contacts the server
    /// that had this address before, the server joins that cluster instead. 3 s are enough with the default timing, if that
    /// cluster's leader can reach the address. A server with a data directory begins to listen when it learns of the request for
    /// a new cluster. Not negative; default 0, which for a server in your program means three announce intervals if it has
    /// <c>Join</c>, or a data directory and a fixed address.
    /// </summary>
    [Setting(SettingGroup.Timing,
        "How long a server with an empty data directory listens for its former cluster before it forms one", Min = "0s")]
    public Duration FormationDelay { get; set; }

    /// <summary>Time without contact after which the leader treats a server as failed. Positive; default 5 s.</summary>
    [Setting(SettingGroup.Timing, "Time without contact after which a server is treated as failed",
        Min = SettingAttribute.Positive)]
    public Duration FailureTimeout { get; set; } = Duration.Seconds(5);

    /// <summary>
    /// How long a request waits for a leader. Positive; default 4.5 s, so that clients that time out after 5 s, such as
    /// python-nomad, still get the response. The timeout restarts for a query whose leader was lost after receiving it. Source:
    /// Nomad's RPC hold timeout, which is 5 s.
    /// </summary>
    [Setting(SettingGroup.Timing, "How long a request waits for a leader", Min = SettingAttribute.Positive)]
    public Duration RpcHoldTimeout { get; set; } = Duration.Milliseconds(4_500);

    /// <summary>
    /// How long a request that was sent or proposed waits before its outcome counts as unknown. Positive; default 10 s.
    /// </summary>
    [Setting(SettingGroup.Timing, "How long a request waits before its outcome is reported as unknown",
        Min = SettingAttribute.Positive)]
    public Duration RequestTimeout { get; set; } = Duration.Seconds(10);

    /// <summary>The size of a log segment in bytes. 4 KiB to 1 GiB; default 64 MiB. In memory it has at most 1 MiB.</summary>
    [Setting(SettingGroup.Storage, "Size of a log segment in bytes; at most 1 MiB for a log in memory",
        Min = 4 << 10, Max = 1 << 30, Placeholder = "BYTES")]
    public long SegmentBytes { get; set; } = 64L << 20;

    /// <summary>
    /// The memory for log entries, in bytes; each counts as its size plus 64 bytes. Older entries are read back from disk when
    /// they are needed. Four large entries may exceed it. At least 4 KiB; default 16 MiB.
    /// </summary>
    /// <remarks>
    /// With the built-in engine, it also limits replication: a leader has at most a quarter of this amount in flight to each
    /// follower. Raise it if you send large commands over links with a high latency.
    /// </remarks>
    [Setting(SettingGroup.Storage, "Bytes of log entries kept in memory; older ones are read back from the disk",
        Min = 4 << 10, Placeholder = "BYTES")]
    public long LogMemoryBytes { get; set; } = 16L << 20;

    /// <summary>
    /// How many idempotency keys may be live; a new one is then refused as busy. The leader's value decides. 1 to 800,000. The
    /// default, 400,000, sustains 102 keys a second that last an hour.
    /// </summary>
    [Setting(SettingGroup.Storage, "Maximum number of live idempotency keys; the leader's value decides",
        Min = 1, Max = KeyTable.CountMax)]
    public int IdempotencyKeysMax { get; set; } = 400_000;

    /// <summary>
    /// The number of entries applied since the last snapshot that triggers the next one. At least 1. By default 8,192, but only
    /// once the entries are as large as the last snapshot; an explicit value applies regardless of that size. Not used if the
    /// state machine does not support snapshots. Source: HashiCorp's SnapshotThreshold.
    /// </summary>
    [Setting(SettingGroup.Storage,
        "Number of entries that triggers a snapshot; by default, their bytes must also reach the last snapshot's size", Min = 1)]
    public ulong SnapshotEntries
    {
        get;
        set
        {
            field = value;
            HasSnapshotEntries = true;
        }
    } = 8_192;

    /// <summary>
    /// The number of bytes in such entries that triggers the next snapshot. At least 1. By default 64 MiB, or the size of the
    /// last snapshot if that is larger.
    /// </summary>
    [Setting(SettingGroup.Storage, "Bytes of entries that trigger a snapshot; by default, at least the last snapshot's size",
        Min = 1, Placeholder = "BYTES")]
    public long SnapshotBytes
    {
        get;
        set
        {
            field = value;
            HasSnapshotBytes = true;
        }
    } = 64L << 20;

    /// <summary>The number of content bytes in each chunk of a snapshot. 64 to 4 MiB; default 256 KiB.</summary>
    [Setting(SettingGroup.Storage, "Size of a snapshot chunk in bytes",
        Min = SnapshotFormat.ChunkBytesMin, Max = SnapshotFormat.ChunkBytesMax, Placeholder = "BYTES")]
    public int SnapshotChunkBytes { get; set; } = 256 << 10;

    /// <summary>
    /// Skips a failed command, at which the state machine throws on every server. Use the value given in the error message. The
    /// command is skipped only when all servers have been started with it. Default: empty.
    /// </summary>
    [Setting(SettingGroup.Storage, "Skips a command that stops every server; use the value given in the error",
        Placeholder = "LIST")]
    public string SkipCommands { get; set; } = "";

    /// <summary>
    /// Accepts that the replay of the log gives a typed state other values than it had. Use the value given in the error message,
    /// on all servers. A value counts only if it is higher than any that the server has had, so it accepts no later change.
    /// Default: 0.
    /// </summary>
    [Setting(SettingGroup.Storage, "Accepts a replay that changes a typed state; use the value given in the error", Min = 0)]
    public long AcceptReplay { get; set; }

    /// <summary>Whether <see cref="SnapshotEntries"/> was set.</summary>
    internal bool HasSnapshotEntries { get; private set; }

    /// <summary>Whether <see cref="SnapshotBytes"/> was set.</summary>
    internal bool HasSnapshotBytes { get; private set; }

    /// <summary>
    /// With <see cref="IStateMachine.IsAddedLater"/>: whether the server stops at a command that belongs to another state
    /// machine.
    /// </summary>
    internal bool RefusesForeignCommands { get; set; }

    /// <summary>The operator-facing name of <see cref="SkipCommands"/>, including its configuration section.</summary>
    internal string SkipSetting { get; set; } = nameof(SkipCommands);

    /// <summary>Adds an error for each invalid setting.</summary>
    private protected void CheckCommon(SettingErrors errors)
    {
        const string NameRule = "must be letters, digits, '-', '_' and '.', not empty";
        errors.Check(IsName(Name), nameof(Name), Name, NameRule);
        errors.Check(IsName(Region), nameof(Region), Region, NameRule);
        errors.Check(!string.IsNullOrEmpty(Version), nameof(Version), Version, "must not be empty");
        CheckConsensus(errors);
        SettingRanges<CommonServerOptions>.Check(this, errors);
        errors.Check(InitialAutopilot is not null, nameof(InitialAutopilot), InitialAutopilot, "must not be null");
        errors.Check(Skip.Split(SkipCommands) is not null, nameof(SkipCommands), SkipCommands,
            "must be the value that the error of the state machine names, such as 57-9f3a12c4");
    }

    private static bool IsName(string? text) => !string.IsNullOrEmpty(text)
        && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');
}
