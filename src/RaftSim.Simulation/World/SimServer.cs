using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Crashes;
using RaftSim.Simulation.Folders;

namespace RaftSim.Simulation;

/// <summary>What must happen to a disk that is not as it should be.</summary>
internal enum PendingDiskLoss : byte
{
    /// <summary>Nothing: the disk is good.</summary>
    None,

    /// <summary>A bit has rotted. If the server refuses the disk at its next start, the disk is emptied.</summary>
    Rotten,

    /// <summary>The disk lacks confirmed data. It is emptied at the next crash.</summary>
    Lost,
}

/// <summary>Whether a server is part of the world.</summary>
internal enum Presence : byte
{
    /// <summary>The server is part of the world, up or down.</summary>
    Here,

    /// <summary>The server has not come yet.</summary>
    Coming,

    /// <summary>The server was taken away for good.</summary>
    Gone,
}

/// <summary>A place for a server in a world. Its disk stays, while its incarnations come and go.</summary>
internal sealed class SimServer(int number, ServerOptions options, SimDisk disk)
{
    /// <summary>Called at the next operation of the slow disk.</summary>
    public FirstEffect SlowDiskEffect;

    /// <summary>Called at the operation with which the disk stalls.</summary>
    public FirstEffect StalledDiskEffect;

    /// <summary>Called when the full disk refuses something.</summary>
    public FirstEffect FullDiskEffect;

    /// <summary>Called when the server crashes at an operation of its disk.</summary>
    public FirstEffect CrashAtIoEffect;

    /// <summary>Called when a step takes longer than usual.</summary>
    public FirstEffect SlowStepEffect;

    /// <summary>Called when a batch of commands takes longer than usual.</summary>
    public FirstEffect SlowApplyEffect;

    private FirstEffect _pauseEffect;
    private ServerInput[] _inbox = new ServerInput[16];
    private (long World, MonoTime Shown) _read = (-1, default);

    public int Number { get; } = number;

    public InstalledCode Code { get; } = new();

    /// <summary>The options for the next start.</summary>
    public ServerOptions Options { get; set; } = options;

    /// <summary>Replaces <see cref="ServerOptions.SkipCommands"/> for the next start only.</summary>
    public string? SkipCommands { get; set; }

    public SimDisk Disk { get; } = disk;

    /// <summary>The files of its state machine; <see langword="null"/> until one has needed them.</summary>
    public IStateFolder? StateFolder { get; set; }

    /// <summary>Whether the server is part of the world. If it is not, it never starts.</summary>
    public Presence Presence { get; set; }

    /// <summary>How often the server was started.</summary>
    public int Incarnation { get; set; }

    /// <summary>The running server; <see langword="null"/> while it is down.</summary>
    public ServerNode? Node { get; set; }

    public SimClock Clock
    {
        get;
        set => (field, _read.World) = (value, -1);
    }

    public SimApplyStage? Apply { get; set; }

    /// <summary>The server is paused or busy, and does nothing before this moment.</summary>
    public long BusyUntil { get; set; }

    /// <summary>When the last pause ends, if the server has not stopped since.</summary>
    public long PausedUntil { get; set; }

    /// <summary>Whether a Resume event is scheduled.</summary>
    public bool IsResumeScheduled { get; set; }

    /// <summary>The number of steps in this incarnation.</summary>
    public ulong Steps { get; set; }

    /// <summary>The time of the earliest Deadline event that is scheduled.</summary>
    public long DeadlineAt { get; set; } = long.MaxValue;

    /// <summary>The status at the last observation. It stays while the server is down.</summary>
    public ref readonly RaftStatus Status => ref Kept.Value;

    /// <summary>The latest status of this incarnation; that of an empty server until it is observed.</summary>
    public ref readonly RaftStatus Current => ref (IsObserved ? Kept : KeptStatus.Unknown).Value;

    public KeptStatus Kept { get; set; } = KeptStatus.Unknown;

    /// <summary>Whether this incarnation was observed yet.</summary>
    public bool IsObserved { get; set; }

    /// <summary>A copy of the log, made for this incarnation.</summary>
    public ReplicaLog Log { get; set; } = new();

    /// <summary>
    /// The identity of the data folder at the last observation; none after a wipe, until the server has started.
    /// </summary>
    public DiskId DiskId { get; set; }

    /// <summary>When the server was last down, paused, slow or cut off. For a pause, this may be in the future.</summary>
    public long DisturbedAt { get; set; }

    /// <summary>How many times as long as usual the disk takes.</summary>
    public int DiskSlowness { get; set; } = 1;

    /// <summary>How much longer the next operation of the disk takes.</summary>
    public Duration DiskStall { get; set; }

    /// <summary>How long the server is busy after each step, on average, if that is longer than usual.</summary>
    public Duration StepMean { get; set; }

    /// <summary>How long the state machine takes for a batch, on average, if that is longer than usual.</summary>
    public Duration ApplyMean { get; set; }

    /// <summary>The number of disk operations until the server crashes; 0 for no crash.</summary>
    public int CrashAtIo { get; set; }

    /// <summary>
    /// What happens to unsynced data if the server must crash right before the next sync; null for no crash.
    /// </summary>
    public (SimDiskCrash Loss, Action OnEffect)? CrashBeforeSync { get; set; }

    /// <summary>The number of disk operations that were carried out or failed, in all incarnations.</summary>
    public long DiskOperations { get; set; }

    /// <summary>The point at which the server must crash; <see langword="null"/> for none.</summary>
    public CrashPoint? CrashPoint { get; set; }

    /// <summary>How long the server is down after it crashes there or gives up; zero: until it is restarted.</summary>
    public Duration Downtime { get; set; }

    /// <summary>When the server restarts automatically.</summary>
    public long RestartAt { get; set; } = long.MaxValue;

    /// <summary>How far the wall clock is ahead.</summary>
    public Duration WallSkew { get; set; }

    /// <summary>What the wall clock showed when the server's clock showed 0.</summary>
    public WallTime WallClockOrigin { get; set; }

    /// <summary>What must happen to the disk.</summary>
    public PendingDiskLoss Doom { get; set; }

    /// <summary>
    /// With <see cref="PendingDiskLoss.Rotten"/>: the incarnation at that time, which may have read the disk before.
    /// </summary>
    public int RottenSince { get; set; }

    /// <summary>Whether the disk has reported a failure to this incarnation.</summary>
    public bool HasDiskFailed { get; set; }

    /// <summary>The number of current faults that may make the server seem dead.</summary>
    public int Impairments { get; set; }

    /// <summary>How many of them are not visible as cut links: slowness of all kinds, and links that come and go.</summary>
    public int HiddenImpairments { get; set; }

    /// <summary>The number of the disk operation that began last.</summary>
    public int DiskWake { get; set; }

    /// <summary>
    /// Whether the server was asked to shut down in an orderly way. If it leads, it then transfers leadership.
    /// </summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether the server is started again if its process ends in an orderly way.</summary>
    public bool ReturnsAfterStop { get; set; }

    /// <summary>Called when the server has shut down in an orderly way.</summary>
    public Action? Stopped { get; set; }

    /// <summary>Whether a script has given the server a setting with which it must give up.</summary>
    public bool MustFail { get; set; }

    /// <summary>Why the server gave up in the current step, if it did.</summary>
    public string? Failure { get; set; }

    /// <summary>The requests that this incarnation has not answered yet.</summary>
    public List<SimRequest> Open { get; } = [];

    public bool IsUp => Node is not null;

    public int InboxCount { get; private set; }

    public ReadOnlySpan<ServerInput> Inbox => _inbox.AsSpan(0, InboxCount);

    /// <summary>Pauses the server for a while. The callback is called when an input first has to wait for that.</summary>
    public void Pause(long now, long until, Action onEffect)
    {
        if (PausedUntil <= now)
        {
            _pauseEffect.Set(null);
        }

        _pauseEffect.Add(onEffect);
        PausedUntil = Math.Max(PausedUntil, until);
        BusyUntil = Math.Max(BusyUntil, until);
        DisturbedAt = Math.Max(DisturbedAt, BusyUntil);
    }

    /// <summary>Notes that an input has to wait.</summary>
    public void Hold(long now)
    {
        if (PausedUntil > now)
        {
            _pauseEffect.Fire();
        }
    }

    /// <summary>Returns how long the server is busy after a step, on average.</summary>
    public Duration StepTime(Duration usual)
    {
        if (StepMean <= usual)
        {
            return usual;
        }

        SlowStepEffect.Fire();
        return StepMean;
    }

    /// <summary>Returns how long the state machine takes for a batch, on average.</summary>
    public Duration ApplyTime(Duration usual)
    {
        if (ApplyMean <= usual)
        {
            return usual;
        }

        SlowApplyEffect.Fire();
        return ApplyMean;
    }

    /// <summary>Returns what the clock shows. Many checkers ask at the same moment, so the last result is kept.</summary>
    public MonoTime TimeAt(long world) => (_read.World == world ? _read : _read = (world, Clock.At(world))).Shown;

    public void Enqueue(in ServerInput input)
    {
        if (InboxCount == _inbox.Length)
        {
            Array.Resize(ref _inbox, InboxCount * 2);
        }

        _inbox[InboxCount++] = input;
    }

    public void ClearInbox()
    {
        Array.Clear(_inbox, 0, InboxCount);
        InboxCount = 0;
    }
}
