namespace RaftSim.Simulation;

/// <summary>How a simulated disk behaves. Probabilities are given per million operations of the affected kind.</summary>
internal sealed record SimDiskOptions
{
    /// <summary>The minimum latency of a non-sync operation. Default 5 µs.</summary>
    public Duration OperationMin { get; init; } = Duration.Microseconds(5);

    /// <summary>The maximum latency of a non-sync operation (exclusive). Default 50 µs.</summary>
    public Duration OperationMax { get; init; } = Duration.Microseconds(50);

    /// <summary>The minimum sync latency. Default 100 µs.</summary>
    public Duration SyncMin { get; init; } = Duration.Microseconds(100);

    /// <summary>The maximum sync latency (exclusive). Default 1 ms.</summary>
    public Duration SyncMax { get; init; } = Duration.Milliseconds(1);

    /// <summary>How often an operation stalls for a time between zero and <see cref="StallMax"/>. Default 0.</summary>
    public uint StallsPerMillion { get; init; }

    /// <summary>The longest stall (exclusive). Default 2 s.</summary>
    public Duration StallMax { get; init; } = Duration.Seconds(2);

    /// <summary>How often a read, a write or a directory change fails without any effect. Default 0.</summary>
    public uint FailuresPerMillion { get; init; }

    /// <summary>
    /// How often a sync fails. The data that it should have made durable is lost at the next crash, even if a later
    /// sync succeeds. Linux behaves like this, because it marks the pages clean. Default 0.
    /// </summary>
    public uint SyncFailuresPerMillion { get; init; }

    /// <summary>
    /// The capacity in bytes. Operations that need more fail with <see cref="Storage.DiskStatus.Full"/>. Less than 2
    /// GiB; default 1 GiB.
    /// </summary>
    public long CapacityBytes { get; init; } = 1L << 30;

    /// <summary>
    /// Whether every write needs free space, even one that overwrites existing bytes, as on btrfs and ZFS. On a full disk such
    /// a write fails and changes nothing. Default: no.
    /// </summary>
    public bool CopiesOnWrite { get; init; }

    /// <summary>Whether the disk needs free space even to rename a file, as a copy-on-write file system may.</summary>
    internal bool RenameNeedsSpace { get; init; }

    /// <summary>
    /// Throws <see cref="ArgumentOutOfRangeException"/>, naming the option and its constraint, if a probability, a duration or
    /// the size is out of range.
    /// </summary>
    public void Validate()
    {
        Rule.RequireNotNegative(OperationMin, nameof(OperationMin));
        Rule.Require(OperationMax >= OperationMin, nameof(OperationMax), OperationMax, $"must be at least {OperationMin}");
        Rule.RequireNotNegative(SyncMin, nameof(SyncMin));
        Rule.Require(SyncMax >= SyncMin, nameof(SyncMax), SyncMax, $"must be at least {SyncMin}");
        Rule.RequireNotNegative(StallMax, nameof(StallMax));
        Rule.RequirePerMillion(StallsPerMillion, nameof(StallsPerMillion));
        Rule.RequirePerMillion(FailuresPerMillion, nameof(FailuresPerMillion));
        Rule.RequirePerMillion(SyncFailuresPerMillion, nameof(SyncFailuresPerMillion));
        Rule.Require(CapacityBytes is >= 0 and <= int.MaxValue,
            nameof(CapacityBytes), CapacityBytes, $"must be 0 to {int.MaxValue}");
    }
}

/// <summary>What a crash does to unsynced writes and unsynced directory changes.</summary>
public enum SimDiskCrash : byte
{
    /// <summary>The seed chooses one of the next four.</summary>
    Any,

    /// <summary>All of them are lost.</summary>
    LoseAll,

    /// <summary>All of them are kept.</summary>
    KeepAll,

    /// <summary>Those before a random point are kept, the one at that point is torn, and the later ones are lost.</summary>
    PointInTime,

    /// <summary>Each of them is kept, lost or torn, independently of the others.</summary>
    Each,

    /// <summary>
    /// Like <see cref="SimDiskCrash.Each"/>, but half of the last write to each file is kept, sector by sector. Never
    /// chosen by a seed.
    /// </summary>
    Tear,
}

/// <summary>The faults of a simulated disk.</summary>
public enum SimDiskFault : byte
{
    /// <summary>An operation stalled.</summary>
    Stall,

    /// <summary>An operation failed.</summary>
    Failure,

    /// <summary>A sync failed.</summary>
    SyncFailure,

    /// <summary>There was no space left.</summary>
    Full,

    /// <summary>The power failed.</summary>
    Crash,

    /// <summary>A crash lost an unsynced write completely.</summary>
    WriteLost,

    /// <summary>A torn write: only part of an unsynced write survived a crash.</summary>
    WriteTorn,

    /// <summary>A crash undid an unsynced creation, rename or deletion.</summary>
    NameLost,

    /// <summary>A durable bit was flipped.</summary>
    BitFlip,

    /// <summary>The data directory was wiped.</summary>
    Wipe,

    /// <summary>A sync was acknowledged, but the data that it covers is lost at the next crash.</summary>
    SyncLie,

    /// <summary>A write went to the wrong offset in its file.</summary>
    Misdirected,
}
