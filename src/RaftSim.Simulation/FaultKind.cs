namespace RaftSim.Simulation;

/// <summary>
/// Everything that can go wrong in a world, and everything that its operators do. Each kind has a counter of how often
/// it occurred.
/// </summary>
public enum FaultKind : byte
{
    /// <summary>A message is lost.</summary>
    Drop,

    /// <summary>A message arrives twice.</summary>
    Duplicate,

    /// <summary>A message overtakes another.</summary>
    Reorder,

    /// <summary>A message is delayed.</summary>
    Delay,

    /// <summary>The network splits in two; messages between the sides are lost.</summary>
    Partition,

    /// <summary>One server does not reach another, but the other reaches it.</summary>
    OneWay,

    /// <summary>One server is partitioned from all others.</summary>
    Isolate,

    /// <summary>A server stops; what its disk had not synced may be lost. It starts again later.</summary>
    Crash,

    /// <summary>All servers stop simultaneously, as in a power failure.</summary>
    PowerLoss,

    /// <summary>A server stops and starts again with an empty disk, within what the protocol survives.</summary>
    Wipe,

    /// <summary>A server does nothing for a while without noticing it, as in a long garbage collection.</summary>
    Pause,

    /// <summary>A disk takes much longer than usual for a while.</summary>
    SlowDisk,

    /// <summary>A server's clock runs fast or slow.</summary>
    Drift,

    /// <summary>An operator writes the autopilot configuration, sometimes with check-and-set.</summary>
    Configure,

    /// <summary>An operator removes a server that is alive; later it joins again by request.</summary>
    Remove,

    /// <summary>An operator moves leadership to another server.</summary>
    Transfer,

    /// <summary>A disk has no space left for a while.</summary>
    FullDisk,

    /// <summary>A message arrives a second time, many seconds after the first.</summary>
    LateCopy,

    /// <summary>Bytes of a message change on the way. The checksum reveals it, and the connection is dropped.</summary>
    CorruptFrame,

    /// <summary>The network splits in two, and one server reaches both sides.</summary>
    Bridge,

    /// <summary>Two servers do not reach each other; all others reach both.</summary>
    CutLink,

    /// <summary>A link fails and recovers repeatedly.</summary>
    FlappingLink,

    /// <summary>A link takes many times as long as usual for a while.</summary>
    SlowLink,

    /// <summary>
    /// A link carries few bytes per second for a while. Large messages take long and delay the following ones.
    /// </summary>
    Bandwidth,

    /// <summary>A connection breaks. Everything that is in flight on it, in both directions, is lost.</summary>
    ConnectionReset,

    /// <summary>A server's messages reach the others, but it receives none of theirs.</summary>
    Deaf,

    /// <summary>A server receives the others' messages, but its own are lost.</summary>
    Mute,

    /// <summary>The whole network takes many times as long as usual for a while.</summary>
    Congestion,

    /// <summary>Large messages do not come through on a link, while small ones do.</summary>
    BulkStall,

    /// <summary>Most messages of the whole network are lost for a moment.</summary>
    BurstLoss,

    /// <summary>
    /// A server's process is killed and starts again. What was written is kept, what was not may be lost.
    /// </summary>
    Kill,

    /// <summary>A server crashes at one of its next disk operations.</summary>
    CrashAtIo,

    /// <summary>Every step of a server is slow for a while.</summary>
    SlowServer,

    /// <summary>A state machine is slow for a while.</summary>
    SlowApply,

    /// <summary>A server crashes several times in a row, soon after each start.</summary>
    RestartLoop,

    /// <summary>A server is down for so long that the others treat it as dead.</summary>
    LongOutage,

    /// <summary>All servers are restarted, one after the other.</summary>
    RollingRestart,

    /// <summary>Just enough servers stop simultaneously that the others are no longer a majority.</summary>
    QuorumLoss,

    /// <summary>A server crashes, and all its unsynced data is lost.</summary>
    UnsyncedLoss,

    /// <summary>A server crashes, and parts of its unsynced data are kept.</summary>
    TornWrite,

    /// <summary>A sync fails: the server must stop.</summary>
    FailedSync,

    /// <summary>A read, write or rename fails: the server must stop.</summary>
    FailedIo,

    /// <summary>A sync is confirmed, but what it covers is lost at the next crash; the disk is replaced then.</summary>
    LyingSync,

    /// <summary>A bit flips on disk. A server that rejects its disk because of that gets an empty one.</summary>
    BitRot,

    /// <summary>A write goes to the wrong offset in its file; the disk is replaced at the next crash.</summary>
    MisdirectedWrite,

    /// <summary>One operation of a disk takes seconds.</summary>
    StalledDisk,

    /// <summary>Servers' wall clocks differ, by up to hours.</summary>
    Skew,

    /// <summary>A server's wall clock jumps ahead or back, while it runs or across a restart.</summary>
    ClockJump,

    /// <summary>Clients send up to 400 commands concurrently.</summary>
    Burst,

    /// <summary>All servers are restarted with another version of the program, one after the other, and perhaps back.</summary>
    Upgrade,

    /// <summary>A fault is injected into servers right after a certain event: an election, a vote, and so on.</summary>
    Ambush,

    /// <summary>All servers pause for the same time, as when the machine that they run on is suspended.</summary>
    Freeze,

    /// <summary>Several operators remove several servers at the same time.</summary>
    Churn,

    /// <summary>All servers of a redundancy zone crash simultaneously, and come back later.</summary>
    ZoneLoss,

    /// <summary>All servers of a redundancy zone are partitioned from all others.</summary>
    ZoneCut,

    /// <summary>Servers die one after the other, each as soon as autopilot has dealt with the previous one.</summary>
    Cascade,

    /// <summary>An operator moves leadership in the middle of an upgrade.</summary>
    UpgradeTransfer,

    /// <summary>An operator changes autopilot's settings when autopilot is about to deal with a dead server.</summary>
    SettingsRace,

    /// <summary>
    /// Stale leader: another server takes over, and the old leader learns of it late, while clients still query it.
    /// </summary>
    LateNews,

    /// <summary>Leader churn: leaders are isolated soon after their election, each until the next one is isolated.</summary>
    Relay,

    /// <summary>Servers return at new addresses, with their data.</summary>
    NewAddress,

    /// <summary>A copy of a server's data directory runs beside its original for a while.</summary>
    CopiedDisk,

    /// <summary>A server leaves the cluster and stops; later it joins again by request.</summary>
    Leave,

    /// <summary>A server dies, and an operator forces it to leave; later it joins again by request.</summary>
    ForceLeave,

    /// <summary>An operator saves the replicated state and restores it later.</summary>
    Restore,

    /// <summary>An operator recovers from the loss of a majority, on copies of the data directories.</summary>
    Recovery = 66,

    /// <summary>Operators write, delete and use tokens and policies, several concurrently.</summary>
    Tokens,

    /// <summary>Operators save the replicated state in chunks, several concurrently.</summary>
    Save,

    /// <summary>A server of another cluster or region tries to join, in a separate world.</summary>
    Strangers,

    /// <summary>
    /// Widened race window: the cluster is held in a usually brief state, such as a new leader that cannot commit.
    /// </summary>
    TightSpot,

    /// <summary>
    /// Most servers boot without their volumes, and a careless playbook may run init again, in a separate world.
    /// </summary>
    MissingVolumes,

    /// <summary>
    /// A server that has left, was removed or was pruned runs again with its join addresses, in a separate world.
    /// </summary>
    ReturningServer,
}
