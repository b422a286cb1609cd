namespace RaftSim.Simulation;

/// <summary>
/// The coverage targets of a campaign: rare states in which defects hide. Each is observed in a world, at one moment or over a
/// period. <c>raftsim help states</c> is generated from these comments.
/// </summary>
internal enum SimState : byte
{
    // Elections.
    /// <summary>Two servers requested votes in a term that had no leader.</summary>
    SplitVote,
    /// <summary>A leader was elected in the term right after a split vote.</summary>
    WonAfterSplitVote,
    /// <summary>Three servers requested votes in one term.</summary>
    ThreeCandidates,
    /// <summary>A leader was elected after at least five terms in a row without one.</summary>
    FiveTermsUnled,
    /// <summary>A leader was elected after at least 30 s without one.</summary>
    ThirtySecondsUnled,
    /// <summary>The same server was elected again, without another leader in between.</summary>
    LeaderAgain,
    /// <summary>A leader stopped, restarted and was elected again, without another leader in between.</summary>
    LeaderAgainAfterRestart,
    /// <summary>Two servers considered themselves leaders at the same time, in different terms.</summary>
    TwoLeaders,
    /// <summary>A leader was elected although another server that was up had a longer log.</summary>
    ElectedWithShorterLog,
    /// <summary>A leader was elected with ten or more entries that it did not know to be committed.</summary>
    ElectedWithOpenEnd,
    /// <summary>The server to which leadership was being transferred was elected.</summary>
    TransferTargetElected,
    /// <summary>A candidate followed a leader of its own term.</summary>
    CandidateFollows,
    /// <summary>A pre-candidate followed a leader of the same term.</summary>
    PreCandidateFollows,
    /// <summary>A leader stepped down because it had not heard from a majority.</summary>
    LeaderLosesQuorum,
    /// <summary>A leader stepped down because its own disk lagged behind what the others had committed.</summary>
    LeaderYieldsToFasterDisks,
    /// <summary>A leader committed a configuration in which it is not a voter, and stepped down.</summary>
    LeaderRemovesItself,
    /// <summary>A server's pre-vote request was rejected.</summary>
    PreVoteRefused,
    /// <summary>A server received a pre-vote request from one with a less up-to-date log.</summary>
    PreVoteWithShortLog,
    /// <summary>A server received a pre-vote request from one that is not in its configuration.</summary>
    PreVoteOfStranger,
    /// <summary>A server received a vote request from one with a less up-to-date log.</summary>
    VoteWithShortLog,
    /// <summary>A server received a vote request after it had voted for another one in that term.</summary>
    VoteTaken,
    /// <summary>A duplicate vote request arrived after the vote had been granted.</summary>
    VoteAskedTwice,
    /// <summary>A leader received a vote or pre-vote request with a later term.</summary>
    VoteAskedOfLeader,
    /// <summary>A vote arrived after its term was over.</summary>
    VoteTooLate,
    /// <summary>A server campaigned although it is not a voter in its latest configuration.</summary>
    CampaignWithoutVote,
    /// <summary>A server stopped and restarted in the term in which it had voted.</summary>
    VoterStartsAgain,
    /// <summary>A server stopped after it had voted for another one, before it could send the vote.</summary>
    CrashAfterVote,
    /// <summary>A candidate stopped.</summary>
    CandidateStops,
    /// <summary>A leader stopped before it had committed an entry of its term.</summary>
    LeaderStopsUnready,
    /// <summary>A leader stopped with entries that were not committed.</summary>
    LeaderStopsWithOpenEnd,

    // Leadership transfers.
    /// <summary>A requested leadership transfer completed.</summary>
    TransferDone,
    /// <summary>A transfer of leadership was requested to the server that already led.</summary>
    TransferToSelf,
    /// <summary>A leader aborted a transfer and continued to lead.</summary>
    TransferGivenUp,
    /// <summary>A transfer began to a server that lacked entries.</summary>
    TransferToBehind,
    /// <summary>A transfer began to a server that was down.</summary>
    TransferToDown,
    /// <summary>A transfer ended with the election of a third server.</summary>
    TransferLost,
    /// <summary>A leader stopped during a transfer.</summary>
    TransferStops,
    /// <summary>A leader received a request during a transfer.</summary>
    AskedDuringTransfer,
    /// <summary>A TimeoutNow message arrived at a server that was no longer a follower, or was in a later term.</summary>
    CallToCampaignTooLate,

    // Logs.
    /// <summary>A server truncated ten or more entries from its log.</summary>
    TailOfTenLost,
    /// <summary>A server truncated a hundred or more entries from its log.</summary>
    TailOfHundredLost,
    /// <summary>A server truncated entries of the last term that it had led itself.</summary>
    OwnEntriesLost,
    /// <summary>A server truncated a configuration entry from its log.</summary>
    ConfigurationLost,
    /// <summary>A server truncated all entries that it did not know to be committed.</summary>
    EverythingOpenLost,
    /// <summary>A leader appended to its log after the leader of a later term had been elected.</summary>
    OldLeaderAppends,
    /// <summary>A leader committed an entry of an earlier term, together with one of its own.</summary>
    EarlierTermCommitted,
    /// <summary>A leader committed entries of three terms in one step.</summary>
    ThreeTermsCommitted,
    /// <summary>A server learned of a hundred or more commits in one step.</summary>
    HundredCommitted,
    /// <summary>A leader committed entries that its own disk did not have yet.</summary>
    LeaderDiskBehindCommit,
    /// <summary>A follower knew entries to be committed that its own disk did not have yet.</summary>
    FollowerDiskBehindCommit,
    /// <summary>A running server compacted its whole log into a local snapshot.</summary>
    LogEmptied,

    // Messages.
    /// <summary>Entries arrived from a leader of a past term.</summary>
    AppendOfPastTerm,
    /// <summary>Entries arrived that the receiver knew to be committed.</summary>
    AppendKnown,
    /// <summary>Entries arrived that begin before the receiver's log and reach into it.</summary>
    AppendIntoSnapshot,
    /// <summary>Entries arrived that begin a hundred or more after the end of the receiver's log.</summary>
    AppendFarAhead,
    /// <summary>Sixty-four or more entries arrived in one message.</summary>
    AppendOfMany,
    /// <summary>A leader's entries were rejected, and it had to backtrack by more than ten entries.</summary>
    AppendRefusedByMany,
    /// <summary>An acknowledgement of entries arrived at a server that was no longer the leader.</summary>
    AnswerToFormerLeader,
    /// <summary>A heartbeat arrived from a leader of a past term.</summary>
    HeartbeatOfPastTerm,
    /// <summary>A message arrived at a server whose disk ID differs from the one it was addressed to.</summary>
    ForFormerSelf,
    /// <summary>A request was forwarded to a server that was no longer the leader.</summary>
    ForwardedToFormerLeader,

    // Snapshots.
    /// <summary>A server that had started with an empty log fetched a snapshot.</summary>
    SnapshotFetchedByNew,
    /// <summary>A fetched snapshot replaced entries that were never committed.</summary>
    SnapshotOverOther,
    /// <summary>A snapshot was offered to a server that already had all of its entries committed.</summary>
    SnapshotOfferTooLate,
    /// <summary>A snapshot was offered to a server that had its last entry, not known to be committed.</summary>
    SnapshotOfferNeedless,
    /// <summary>A server sent a chunk of a snapshot with sixteen or more chunks.</summary>
    SnapshotOfMany,
    /// <summary>A server requested a chunk of a snapshot that no longer existed.</summary>
    SnapshotReplaced,
    /// <summary>A server requested a chunk of a snapshot from a server that was no longer the leader.</summary>
    SnapshotAskedOfFollower,
    /// <summary>A server requested a chunk of a snapshot again, because it had not arrived.</summary>
    ChunkAskedAgain,
    /// <summary>A server continued to fetch a snapshot from another server.</summary>
    FetchContinuedElsewhere,
    /// <summary>A server stopped while it fetched a snapshot.</summary>
    FetchStops,
    /// <summary>A server started from a snapshot, without later entries in its log.</summary>
    StartFromSnapshot,
    /// <summary>A server started from a snapshot and later entries.</summary>
    StartFromSnapshotAndLog,
    /// <summary>A snapshot was aborted because the disk was full.</summary>
    SnapshotWithoutSpace,

    // Membership.
    /// <summary>A server was removed because it returned with another disk and another id.</summary>
    FormerSelfRemoved,
    /// <summary>A server was removed because it returned with another disk under its id.</summary>
    OldIdNewDisk,
    /// <summary>A server that was removed was added again with the same disk.</summary>
    RemovedComesBack,
    /// <summary>A server was not admitted because another one still responded under its id or address.</summary>
    FormerSelfAnswers,
    /// <summary>The autopilot promoted a non-voter.</summary>
    NonVoterPromoted,
    /// <summary>The autopilot removed a failed server.</summary>
    FailedRemoved,
    /// <summary>The autopilot kept a dead server because of MinQuorum.</summary>
    RemovalAgainstMinQuorum,
    /// <summary>The autopilot kept a dead server because no autopilot state had reported it as dead yet.</summary>
    RemovalNotShown,
    /// <summary>The autopilot dropped an action that it had planned a moment before.</summary>
    ActionDropped,
    /// <summary>An action of the autopilot failed.</summary>
    ActionFailed,
    /// <summary>A server was unresponsive for so long that it was marked as failed.</summary>
    CountsAsFailed,
    /// <summary>A server that was marked as failed responded again.</summary>
    AnswersAgain,
    /// <summary>A leader was not a voter in its latest configuration.</summary>
    LeaderWithoutVote,
    /// <summary>A configuration had two voters.</summary>
    TwoVoters,
    /// <summary>A configuration had one voter.</summary>
    OneVoter,
    /// <summary>A client saw a failure tolerance of 0.</summary>
    Tolerance0,
    /// <summary>A client saw a failure tolerance of 1.</summary>
    Tolerance1,
    /// <summary>A client saw a failure tolerance of 2.</summary>
    Tolerance2,
    /// <summary>A client saw an unhealthy cluster.</summary>
    ShownUnhealthy,
    /// <summary>A client queried the cluster's health before the autopilot had a state.</summary>
    ShownNoHealth,

    // Requests.
    /// <summary>A command was reported with an unknown outcome after it had been applied.</summary>
    UnknownButDone,
    /// <summary>A command was reported with an unknown outcome and applied later.</summary>
    UnknownThenDone,
    /// <summary>A command was reported with an unknown outcome and never applied.</summary>
    UnknownNeverDone,
    /// <summary>A retried command of a session got the cached result of its first execution.</summary>
    RepeatRemembered,
    /// <summary>A command arrived after its session had expired.</summary>
    SessionExpired,
    /// <summary>A command arrived after its session had been told to discard its cached result.</summary>
    SessionForgot,
    /// <summary>A session keep-alive arrived after the session had ended.</summary>
    KeptTooLate,
    /// <summary>A check-and-set of the settings failed because of another write in between.</summary>
    CasRefused,
    /// <summary>A check-and-set of the settings succeeded.</summary>
    CasTaken,
    /// <summary>A command was rejected because too many were waiting to be committed.</summary>
    Busy,
    /// <summary>A request was aborted because no leader was found.</summary>
    NoLeaderFound,
    /// <summary>A request was aborted because the leader had not committed an entry of its term.</summary>
    LeaderNotReady,
    /// <summary>A server served a query from its local state while it knew no leader.</summary>
    AskedWithoutLeader,
    /// <summary>A server served a query from its local state, which lacked a hundred or more committed entries.</summary>
    AnsweredFromFarBehind,
    /// <summary>A leader served a read under its lease, without contacting other servers.</summary>
    ReadByLease,
    /// <summary>A read was sent to a leader that was then deposed, and served by a later one.</summary>
    ReadOutlivesLeader,
    /// <summary>A command was sent under one leader and acknowledged under the next.</summary>
    CommandOutlivesLeader,
    /// <summary>A server stopped with ten or more pending requests.</summary>
    StopsWithTenOpen,

    // Processes and disks.
    /// <summary>Three servers were down at the same time.</summary>
    ThreeDown,
    /// <summary>A majority of the servers was down for at least 5 s.</summary>
    MajorityDownFiveSeconds,
    /// <summary>A server stopped before it had read its disk.</summary>
    StopsBeforeStarted,
    /// <summary>A server was started for the tenth time.</summary>
    TenLives,
    /// <summary>A server started without the last entries that it had when it stopped.</summary>
    TailNotOnDisk,
    /// <summary>A server started in an earlier term than the one in which it had stopped.</summary>
    TermNotOnDisk,
    /// <summary>A server started with entries that had not been durable when it stopped.</summary>
    UnsyncedKept,
    /// <summary>A server started with another disk.</summary>
    OtherDisk,
    /// <summary>A server ran out of disk space.</summary>
    DiskFull,
    /// <summary>A leader ran out of disk space.</summary>
    LeaderDiskFull,
    /// <summary>A server's disk had free space again.</summary>
    SpaceAgain,
    /// <summary>A server shut down because its disk had failed.</summary>
    GivesUp,
    /// <summary>A leader shut down because its disk had failed.</summary>
    LeaderGivesUp,
    /// <summary>A server refused to start because its data directory was corrupt.</summary>
    FolderRefused,
    /// <summary>A server stopped with an unsynced file creation, rename or deletion.</summary>
    NamesNotSynced,
    /// <summary>A log segment was deleted.</summary>
    SegmentDropped,

    // Zones, replicas and upgrades.
    /// <summary>A server was promoted because its zone had no healthy voter.</summary>
    StandbyTakesOver,
    /// <summary>A server was promoted as the substitute for a lost zone.</summary>
    StandsInForZone,
    /// <summary>A server was demoted because its zone had another voter.</summary>
    SurplusDemoted,
    /// <summary>A dead server was demoted because its zone was lost.</summary>
    DeadOfLostZoneDemoted,
    /// <summary>A read replica was demoted.</summary>
    ReplicaDemoted,
    /// <summary>A read replica was healthy for longer than a promotion takes, and was not promoted.</summary>
    ReplicaKept,
    /// <summary>Servers of a newer version waited for more of them.</summary>
    UpgradeAwaitsVoters,
    /// <summary>Servers of a newer version were promoted to take over.</summary>
    UpgradePromotes,
    /// <summary>Servers of an older version were demoted.</summary>
    UpgradeDemotes,
    /// <summary>The autopilot began to transfer leadership to a server of a newer version.</summary>
    UpgradeMovesLeader,
    /// <summary>Only newer servers still voted, but there were fewer of them than of the older ones.</summary>
    UpgradeAwaitsServers,
    /// <summary>Only newer servers still voted, and the older ones could be removed.</summary>
    UpgradeAwaitsRemoval,
    /// <summary>Servers ran several versions while upgrades were disabled.</summary>
    UpgradeDisabled,
    /// <summary>An upgrade continued under the next leader.</summary>
    UpgradeOutlivesLeader,

    // Event-triggered faults that couple two faults.
    /// <summary>A fault was injected into a server right after its promotion.</summary>
    StruckWhenPromoted,
    /// <summary>A fault was injected into a server right after it had been added again.</summary>
    StruckWhenAddedAgain,
    /// <summary>A server started and crashed before the first sync of its disk was complete.</summary>
    CrashBeforeFirstSync,
    /// <summary>Responses from earlier terms arrived late, right after another leader had been elected.</summary>
    LateAnswersAfterElection,

    // Snapshot restores.
    /// <summary>The replicated state was restored from a saved snapshot.</summary>
    StateRestored,
    /// <summary>A restore was aborted before its last step.</summary>
    RestoreDropped,
}
