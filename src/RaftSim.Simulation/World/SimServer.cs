using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Crashes;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation;

/// <summary>A latent disk fault, which determines when the disk is wiped.</summary>
internal enum PendingDiskLoss : byte
{
    /// <summary>The disk is healthy.</summary>
    None,

    /// <summary>The disk has bit rot. It is wiped if the server rejects it at its next start.</summary>
    BitRot,

    /// <summary>The disk has lost acknowledged writes. It is wiped at the next crash.</summary>
    Lost,
}

/// <summary>Whether a server is part of the world.</summary>
internal enum Presence : byte
{
    /// <summary>The server is part of the world, up or down.</summary>
    Present,

    /// <summary>The server has not been added yet.</summary>
    NotYetAdded,

    /// <summary>The server was permanently removed.</summary>
    Removed,
}

/// <summary>A server slot in a world. Its disk persists across incarnations.</summary>
internal sealed class SimServer(int number, ServerOptions options, SimDisk disk)
{
    /// <summary>Called at the next operation of the slow disk.</summary>
    public OneShotCallback SlowDiskEffect;

    /// <summary>Called at the operation that stalls the disk.</summary>
    public OneShotCallback StalledDiskEffect;

    /// <summary>Called when the full disk rejects an operation.</summary>
    public OneShotCallback FullDiskEffect;

    /// <summary>Called when the server crashes at a disk operation.</summary>
    public OneShotCallback CrashAtIoEffect;

    /// <summary>Called when a step takes longer than usual.</summary>
    public OneShotCallback SlowStepEffect;

    /// <summary>Called when a batch of commands takes longer than usual.</summary>
    public OneShotCallback SlowApplyEffect;

    private OneShotCallback _pauseEffect;
    private ServerInput[] _inbox = new ServerInput[16];
    // The last simulation time that was converted, and the server's local time for it.
    private (long SimTime, MonoTime LocalTime) _cached = (-1, default);

    public int Number { get; } = number;

    public InstalledCode Code { get; } = new();

    /// <summary>The options for the next start.</summary>
    public ServerOptions Options { get; set; } = options;

    /// <summary>Replaces <see cref="CommonServerOptions.SkipCommands"/> for the next start only.</summary>
    public string? SkipCommands { get; set; }

    /// <summary>The content of the file that a real server has for its <see cref="ReplayCheck"/>.</summary>
    public AppliedState? AppliedState { get; set; }

    /// <summary>The content of the file in which a real server keeps a reported divergence.</summary>
    public Autopilot.Divergence StoredDivergence { get; set; }

    public SimDisk Disk { get; } = disk;

    /// <summary>The state machine's directory; <see langword="null"/> until a state machine needs one.</summary>
    public IStateDirectory? StateDirectory { get; set; }

    /// <summary>Whether the server is part of the world. If it is not, it never starts.</summary>
    public Presence Presence { get; set; }

    /// <summary>How often the server was started.</summary>
    public int Incarnation { get; set; }

    /// <summary>The running server; <see langword="null"/> while it is down.</summary>
    public ServerNode? Node { get; set; }

    /// <summary>The engine of the latest incarnation, up or down; <see langword="null"/> for the built-in one.</summary>
    public IEngineHost? Engine { get; set; }

    /// <summary>The user's services of its latest incarnation; <see langword="null"/> if it has none.</summary>
    public SimServices? Services { get; set; }

    public SimClock Clock
    {
        get;
        set
        {
            field = value;
            _cached.SimTime = -1;
        }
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

    /// <summary>The status at the last observation. It is retained while the server is down.</summary>
    public ref readonly RaftStatus Status => ref LastStatus.Value;

    /// <summary>The latest status of this incarnation; that of an empty server until it is observed.</summary>
    public ref readonly RaftStatus CurrentStatus => ref (IsObserved ? LastStatus : SharedStatus.Unknown).Value;

    public SharedStatus LastStatus { get; set; } = SharedStatus.Unknown;

    /// <summary>Whether this incarnation was observed yet.</summary>
    public bool IsObserved { get; set; }

    /// <summary>A copy of the log, made for this incarnation.</summary>
    public ReplicaLog Log { get; set; } = new();

    /// <summary>The ID of the data directory at the last observation; none after a wipe, until the server has started.</summary>
    public DiskId DiskId { get; set; }

    /// <summary>When the server was last down, paused, slow or partitioned. For a pause, this may be in the future.</summary>
    public long DisturbedAt { get; set; }

    /// <summary>The factor by which disk latency is multiplied.</summary>
    public int DiskSlowdown { get; set; } = 1;

    /// <summary>The extra latency of the next disk operation.</summary>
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

    /// <summary>The number of disk operations that were executed or failed, in all incarnations.</summary>
    public long DiskOperations { get; set; }

    /// <summary>The point at which the server must crash; <see langword="null"/> for none.</summary>
    public CrashPoint? CrashPoint { get; set; }

    /// <summary>The downtime after a crash at that point or a fatal error; zero: until an explicit restart.</summary>
    public Duration Downtime { get; set; }

    /// <summary>When the server restarts automatically.</summary>
    public long RestartAt { get; set; } = long.MaxValue;

    /// <summary>How far the wall clock is ahead.</summary>
    public Duration WallSkew { get; set; }

    /// <summary>The wall clock time at which the server's monotonic clock was 0.</summary>
    public WallTime WallClockOrigin { get; set; }

    /// <summary>The latent fault of the disk, if any.</summary>
    public PendingDiskLoss PendingLoss { get; set; }

    /// <summary>
    /// With <see cref="PendingDiskLoss.BitRot"/>: the incarnation at the time of the corruption, which may have read the disk
    /// earlier.
    /// </summary>
    public int BitRotIncarnation { get; set; }

    /// <summary>Whether the disk has reported a failure to this incarnation.</summary>
    public bool HasDiskFailed { get; set; }

    /// <summary>The number of active faults that may make the server seem dead.</summary>
    public int Impairments { get; set; }

    /// <summary>How many of those faults are not visible as partitions: all kinds of slowdown, and flapping links.</summary>
    public int GrayFailures { get; set; }

    /// <summary>The last term in which it has started a leadership transfer.</summary>
    public Term TransferTerm { get; set; }

    /// <summary>The number of the disk operation that began last.</summary>
    public int DiskOperationId { get; set; }

    /// <summary>Whether a graceful shutdown was requested. A leader then transfers leadership.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether the server is restarted after its process exits gracefully.</summary>
    public bool RestartsAfterStop { get; set; }

    /// <summary>Called when the server has shut down gracefully.</summary>
    public Action? OnStopped { get; set; }

    /// <summary>Whether a script has given the server a setting that must cause a fatal error.</summary>
    public bool MustFail { get; set; }

    /// <summary>The fatal error of the current step, if any.</summary>
    public string? FatalError { get; set; }

    /// <summary>The requests that this incarnation has not replied to yet.</summary>
    public List<SimRequest> PendingRequests { get; } = [];

    public bool IsUp => Node is not null;

    public int InboxCount { get; private set; }

    public ReadOnlySpan<ServerInput> Inbox => _inbox.AsSpan(0, InboxCount);

    /// <summary>Pauses the server until a given time. The callback runs when the pause first delays an input.</summary>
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

    /// <summary>Records that an input is delayed, which fires the callback of an active pause.</summary>
    public void RecordDelayedInput(long now)
    {
        if (PausedUntil > now)
        {
            _pauseEffect.Fire();
        }
    }

    /// <summary>Returns the mean busy time after a step. Counts the effect of a fault that has raised it.</summary>
    public Duration InjectStepSlowdown(Duration baseline)
    {
        if (StepMean <= baseline)
        {
            return baseline;
        }

        SlowStepEffect.Fire();
        return StepMean;
    }

    /// <summary>Returns the mean time to apply a batch. Counts the effect of a fault that has raised it.</summary>
    public Duration InjectApplySlowdown(Duration baseline)
    {
        if (ApplyMean <= baseline)
        {
            return baseline;
        }

        SlowApplyEffect.Fire();
        return ApplyMean;
    }

    /// <summary>
    /// Returns the server's monotonic time. The last result is cached, because many checkers read it in the same step.
    /// </summary>
    public MonoTime TimeAt(long simTime)
    {
        if (_cached.SimTime != simTime)
        {
            _cached = (simTime, Clock.At(simTime));
        }

        return _cached.LocalTime;
    }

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
