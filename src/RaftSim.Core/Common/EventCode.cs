namespace RaftSim;

/// <summary>What an event is about. New members are added only at the end.</summary>
public enum EventAction : byte
{
    /// <summary>Not stated.</summary>
    None,

    /// <summary>Starting a server.</summary>
    Start,

    /// <summary>Stopping a server because it cannot continue.</summary>
    Stop,

    /// <summary>Bootstrapping: writing the first configuration of a new cluster.</summary>
    FormCluster,

    /// <summary>Joining an existing cluster.</summary>
    JoinCluster,

    /// <summary>Leading a term.</summary>
    Lead,

    /// <summary>Following a leader, or waiting for one.</summary>
    Follow,

    /// <summary>Running an election or a pre-vote.</summary>
    Campaign,

    /// <summary>Adopting a new Raft configuration.</summary>
    ChangeConfiguration,

    /// <summary>Adopting new autopilot settings.</summary>
    ChangeSettings,

    /// <summary>Contact with a server: failed when it has been unresponsive for too long, done when it responds again.</summary>
    Contact,

    /// <summary>Accepting a message from another server.</summary>
    AcceptMessage,

    /// <summary>Admitting a server to the cluster as a non-voter.</summary>
    AddServer,

    /// <summary>Removing a server because another one replaces it.</summary>
    ReplaceServer,

    /// <summary>Taking a snapshot.</summary>
    TakeSnapshot,

    /// <summary>Fetching a snapshot from the leader.</summary>
    FetchSnapshot,

    /// <summary>Reading the server's own snapshot.</summary>
    ReadSnapshot,

    /// <summary>Writing the log.</summary>
    WriteLog,

    /// <summary>Assessing the health of a server or of the cluster: done when healthy, failed when not.</summary>
    JudgeHealth,

    /// <summary>Computing the state of autopilot.</summary>
    ComputeState,

    /// <summary>Planning a round of autopilot actions.</summary>
    PlanRound,

    /// <summary>Reading the upgrade version from a server's tags.</summary>
    ReadUpgradeVersion,

    /// <summary>Promoting a server to voter.</summary>
    Promote,

    /// <summary>Demoting a voter to non-voter.</summary>
    Demote,

    /// <summary>Removing a server that is unknown to the membership.</summary>
    RemoveStale,

    /// <summary>Removing a server that failed.</summary>
    RemoveFailed,

    /// <summary>Transferring leadership to another server.</summary>
    TransferLeadership,

    /// <summary>Leaving the cluster on request.</summary>
    LeaveCluster,

    /// <summary>Restoring the replicated state from an exported snapshot.</summary>
    RestoreState,

    /// <summary>Comparing the checksums of this server's state with those of the others.</summary>
    CompareState,

    /// <summary>Sending a follower the entries again that it had acknowledged, and has lost since.</summary>
    RefillLog,
}

/// <summary>How far an action has progressed.</summary>
public enum EventPhase : byte
{
    /// <summary>Not stated.</summary>
    None,

    /// <summary>The action has started.</summary>
    Issued,

    /// <summary>The action succeeded.</summary>
    Done,

    /// <summary>The action was attempted and failed.</summary>
    Failed,

    /// <summary>The action was planned, but is no longer wanted or allowed.</summary>
    Dropped,

    /// <summary>A rule forbids the action, so it was not attempted.</summary>
    Refused,
}

/// <summary>
/// Why something was or was not done. The numbers are sent to other servers, so members are only added, never renumbered.
/// </summary>
public enum ReasonCode : byte
{
    /// <summary>No reason is given, or only the message gives it.</summary>
    None,

    /// <summary>A server has been healthy for long enough.</summary>
    Stable,

    /// <summary>A server is unhealthy.</summary>
    Unhealthy,

    /// <summary>A server has not been heard from for too long.</summary>
    Silent,

    /// <summary>The server is unknown to the membership.</summary>
    NotKnown,

    /// <summary>The server is not in the Raft configuration.</summary>
    NotInConfiguration,

    /// <summary>The server is alive again, or known to the membership again.</summary>
    IsBack,

    /// <summary>The server is the leader.</summary>
    IsLeader,

    /// <summary>The server is already a voter.</summary>
    HasVote,

    /// <summary>The server is not a voter.</summary>
    HasNoVote,

    /// <summary>The server is a read replica.</summary>
    ReadReplica,

    /// <summary>The server's redundancy zone has no healthy voter.</summary>
    ZoneWithoutVoter,

    /// <summary>The server votes as a substitute for a lost redundancy zone.</summary>
    StandsInForZone,

    /// <summary>The server's redundancy zone has another voter.</summary>
    ZoneHasVoter,

    /// <summary>The server's redundancy zone is lost.</summary>
    ZoneIsLost,

    /// <summary>The server is the last one in its redundancy zone.</summary>
    LastOfZone,

    /// <summary>The cluster is upgrading to a newer version.</summary>
    Upgrade,

    /// <summary>The upgrade is waiting for more servers with the new version.</summary>
    UpgradeWaits,

    /// <summary>Another server must be promoted or demoted first.</summary>
    AnotherFirst,

    /// <summary>Fewer than MinQuorum voters would remain.</summary>
    MinQuorum,

    /// <summary>One round may remove only fewer than half of the voters.</summary>
    RoundLimit,

    /// <summary>The remaining voters would have no majority that is healthy or alive.</summary>
    NoMajority,

    /// <summary>No reported autopilot state has shown the server as dead yet.</summary>
    NotShown,

    /// <summary>The policy requires it, or no longer does.</summary>
    Policy,

    /// <summary>A setting or the state machine disables it.</summary>
    SwitchedOff,

    /// <summary>A tag is missing or malformed.</summary>
    BadTag,

    /// <summary>The disk is full.</summary>
    DiskFull,

    /// <summary>A server returned with the same id but a different data directory.</summary>
    SameIdNewFolder,

    /// <summary>Another server appeared at the same address.</summary>
    SameAddress,

    /// <summary>A server with the same id or address still responds.</summary>
    FormerSelfAnswers,

    /// <summary>The server is not one of the initial peers.</summary>
    NotListed,

    /// <summary>The server belongs to another cluster.</summary>
    OtherCluster,

    /// <summary>The server belongs to another region.</summary>
    OtherRegion,

    /// <summary>The server was started with different initial peers.</summary>
    OtherPeers,

    /// <summary>This version does not know this kind of message.</summary>
    UnknownMessage,

    /// <summary>The client session is not open.</summary>
    SessionNotOpen,

    /// <summary>The client session has evicted the cached result for this sequence number.</summary>
    NumberForgotten,

    /// <summary>A server other than the requested one was elected.</summary>
    AnotherElected,

    /// <summary>A state machine called its own server, which would then wait for that same state machine.</summary>
    CalledFromStateMachine = 39,

    /// <summary>A clone is running: another process with the same id and a copy of the data directory.</summary>
    CopiedFolder,

    /// <summary>A server returned at an address other than the configured one.</summary>
    NewAddress,

    /// <summary>The server uses another version of the Raft protocol, or another consensus engine.</summary>
    OtherProtocol,

    /// <summary>A server runs a release that does not support this.</summary>
    OlderRelease,

    /// <summary>Another server rejected it; the message gives the reason.</summary>
    Rejected,

    /// <summary>The target server is not running, is unreachable, or has diverged.</summary>
    Unavailable,

    /// <summary>The client's token does not allow the request.</summary>
    NotPermitted,

    /// <summary>Another server has the same name.</summary>
    SameName,

    /// <summary>
    /// The leader rejected the command without appending it: it is invalid, or it requires a version that a server lacks.
    /// </summary>
    CommandRefused,

    /// <summary>The command is in the log, but the servers have agreed never to apply it.</summary>
    CommandSkipped,

    /// <summary>Divergence: the server's state differs from that of a majority of the voters.</summary>
    StateDiffers,

    /// <summary>The server has been silent for less than the prune delay.</summary>
    PruneDelay,

    /// <summary>The server has a higher priority than the leader.</summary>
    LeaderPriority,

    /// <summary>The server has no data, has found no cluster, and no operator has asked for a new one.</summary>
    NotInitialized,

    /// <summary>The server has left, or an operator has removed it.</summary>
    Removed,

    /// <summary>A recovery has removed the server, whose data may have writes that the cluster lacks.</summary>
    RemovedByRecovery,

    /// <summary>The server has committed entries waiting, and has applied none for the stall timeout.</summary>
    ApplyStalled,
}

/// <summary>
/// The machine-readable part of an event. The accompanying message is human-readable and may change at any time.
/// </summary>
/// <param name="Action">What the event is about.</param>
/// <param name="Phase">How far the action has progressed.</param>
/// <param name="Reason">Why it was or was not done.</param>
public readonly record struct EventCode(EventAction Action, EventPhase Phase, ReasonCode Reason = ReasonCode.None);
