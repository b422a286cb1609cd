using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The checksums of one server at one index.</summary>
/// <param name="Results">The running checksum of its results and events.</param>
/// <param name="State">The result of <see cref="IStateMachine.GetStateChecksum"/>, as an <see cref="UnorderedChecksum"/>.</param>
/// <param name="Format">Identifies how <paramref name="State"/> was computed.</param>
internal sealed record ChecksumSample(RunningChecksum Results, ulong? State, ulong Format)
{
    /// <summary>
    /// The result of <see cref="IStateMachine.GetStateChecksum"/>, if it includes a typed state. It takes precedence over
    /// <see cref="State"/>. Release 0.14.0 neither computes it nor passes it on.
    /// </summary>
    public TypedChecksum? Ordered { get; init; }

    public LogIndex Index => Results.Through;

    /// <summary>Whether <see cref="Results"/> continues a checksum from a snapshot, which another build may have taken.</summary>
    public bool IsFromSnapshot { get; init; }

    /// <summary>Whether <see cref="ChecksumRestart.FromState"/> would show something new about the state.</summary>
    public bool CanRestartFromState { get; init; }

    /// <summary>Whether a verdict's sample is this one. A leader of 0.14.0 returns only the parts that it knows.</summary>
    public bool IsReturnedAs(ChecksumSample returned) =>
        returned == this || returned == new ChecksumSample(Results.ToFirstFormat(), State, Format);

    /// <summary>Whether a difference at an earlier index still shows in this sample, unless it has been repaired.</summary>
    public bool Covers(LogIndex earlier) => State is not null || Results.StartState is not null || Results.Since <= earlier;

    /// <summary>Whether a comparison with another sample includes all that this one shows of the state.</summary>
    public bool IsFullyComparable(ChecksumSample other) =>
        State is null ? Results.StartState is null || Results.HasComparableStart(other.Results) : HasComparableState(other);

    /// <summary>Whether both samples have a checksum of the state, computed in the same way.</summary>
    public bool HasComparableState(ChecksumSample other) =>
        State is not null && other.State is not null && Format == other.Format;

    /// <summary>Compares with another server's sample of the same index; <see langword="null"/> if that is impossible.</summary>
    public bool? AgreesWith(ChecksumSample other)
    {
        if (HasComparableState(other))
        {
            return Ordered is { } own && own.Format == other.Ordered?.Format ? own == other.Ordered : State == other.State;
        }

        return Results.AgreesWith(other.Results);
    }
}

/// <summary>
/// The leader's verdict on a sample. It includes the sample, because the server's state may have changed since.
/// </summary>
/// <param name="Sample">The sample.</param>
/// <param name="Divergence">No divergence if a majority of the voters has the same state.</param>
internal sealed record ChecksumVerdict(ChecksumSample Sample, Divergence Divergence)
{
    /// <summary>
    /// Returns the verdict that holds if this one follows another. Only an agreement that covers a difference ends its report,
    /// and a verdict that withholds results is replaced only by another such verdict that covers it.
    /// </summary>
    public ChecksumVerdict After(Divergence earlier)
    {
        bool covers = Sample.Covers(earlier.Index);
        bool isKept = Divergence.IsDetected
            ? earlier.WithholdsResults && !(Divergence.WithholdsResults && covers)
            : earlier.IsDetected && !covers;
        return isKept ? this with { Divergence = earlier } : this;
    }
}

/// <summary>A request for a <see cref="ChecksumReport"/>.</summary>
/// <param name="Verdict">The leader's verdict, if there is one.</param>
/// <param name="Now">The time.</param>
/// <param name="IdleInterval">How often a state is sampled while no commands arrive.</param>
internal sealed record ChecksumPoll(ChecksumVerdict? Verdict, MonoTime Now, Duration IdleInterval)
{
    /// <summary>An index up to which the server has applied its log.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>Whether the log had no entry for the <see cref="ReplayCheck"/> when the server started.</summary>
    public bool CancelsReplayCheck { get; init; }
}

/// <summary>The checksum status of the local server.</summary>
/// <param name="Samples">Its latest samples, newest first.</param>
/// <param name="Divergence">The latest verdict on its state.</param>
/// <param name="Error">
/// Why the state machine failed to compute a checksum on the last attempt; empty if it did not fail.
/// </param>
internal sealed record ChecksumReport(IReadOnlyList<ChecksumSample> Samples, Divergence Divergence, string Error)
{
    public const int SamplesMax = 4;

    public static ChecksumReport Empty { get; } = new([], default, "");

    /// <summary>
    /// The last index that a verdict, restore or leader's snapshot has covered since the start. It outdates an earlier verdict.
    /// </summary>
    public LogIndex SettledThrough { get; init; }
}
