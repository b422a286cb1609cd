namespace RaftSim.Server;

/// <summary>
/// A cumulative checksum of all results and events of a state machine. It is part of the state: snapshots store it, and log
/// replay continues from there.
/// </summary>
/// <param name="Since">The first entry covered; 0 if not started. Checksums are comparable only if this is equal.</param>
/// <param name="Through">The last entry that could have changed the state.</param>
/// <param name="Sum">The checksum.</param>
internal readonly record struct RunningChecksum(LogIndex Since, LogIndex Through, ulong Sum)
{
    /// <summary>The highest <see cref="IStateMachine.CodeVersion"/> that is known to have computed one of the results.</summary>
    public int HighestVersion { get; init; }

    /// <summary>
    /// Whether it has format 2, which leaves out the stored result that a retry gets. An earlier build may have computed that.
    /// </summary>
    public bool OmitsRepeats { get; init; }

    /// <summary>The checksum of the whole state at <see cref="Since"/>. Only in format 2.</summary>
    public TypedChecksum? StartState { get; init; }

    /// <summary>Returns what release 0.14.0 reads of this checksum.</summary>
    public RunningChecksum ToFirstFormat() => OmitsRepeats ? NotStarted(Through) : new(Since, Through, Sum);

    /// <summary>Returns the checksum of a state whose history is unknown.</summary>
    public static RunningChecksum NotStarted(LogIndex through) => new(LogIndex.Zero, through, 0);

    /// <summary>Whether both have started from a checksum of the state, computed in the same way.</summary>
    public bool HasComparableStart(RunningChecksum other) => StartState is { } start && start.Format == other.StartState?.Format;

    /// <summary>Compares with another server's of the same index; <see langword="null"/> if that is impossible.</summary>
    public bool? AgreesWith(RunningChecksum other) =>
        Since > LogIndex.Zero && Since == other.Since && OmitsRepeats == other.OmitsRepeats
            ? Sum == other.Sum && (!HasComparableStart(other) || StartState == other.StartState)
            : null;
}

/// <summary>The checksum of a typed state, from a <see cref="StateChecksumWriter"/>.</summary>
/// <param name="Checksum">The checksum.</param>
/// <param name="Format">Identifies how it was computed.</param>
internal readonly record struct TypedChecksum(ulong Checksum, ulong Format);
