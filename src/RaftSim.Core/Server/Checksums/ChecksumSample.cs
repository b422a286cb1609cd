using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The checksums of one server at one index.</summary>
/// <param name="Answers">The checksum of its answers and events.</param>
/// <param name="State">The result of <see cref="IStateMachine.GetStateChecksum"/>.</param>
/// <param name="Format">Identifies how <paramref name="State"/> was computed.</param>
internal sealed record ChecksumSample(RunningChecksum Answers, ulong? State, ulong Format)
{
    public LogIndex Index => Answers.Through;

    /// <summary>Compares with another server's sample of the same index; <see langword="null"/> if that is impossible.</summary>
    public bool? AgreesWith(ChecksumSample other)
    {
        if (State is not null && other.State is not null && Format == other.Format)
        {
            return State == other.State;
        }

        return Answers.Since > LogIndex.Zero && Answers.Since == other.Answers.Since ? Answers.Sum == other.Answers.Sum : null;
    }
}

/// <summary>The leader's judgement of a sample. It quotes the sample, because the server may have another state by now.</summary>
/// <param name="Sample">The sample.</param>
/// <param name="Divergence">No finding if a majority of the voters has the same state.</param>
internal sealed record ChecksumVerdict(ChecksumSample Sample, Divergence Divergence);

/// <summary>Asks for a <see cref="ChecksumReport"/>.</summary>
/// <param name="Verdict">The leader's verdict, if there is one.</param>
/// <param name="Now">The time.</param>
/// <param name="Quiet">How often a state is sampled while no commands come.</param>
internal sealed record ChecksumPoll(ChecksumVerdict? Verdict, MonoTime Now, Duration Quiet);

/// <summary>What a server knows about its own checksums.</summary>
/// <param name="Samples">Its latest samples, newest first.</param>
/// <param name="Divergence">The latest verdict on its state.</param>
/// <param name="Problem">Why the state machine gave no checksum when it was last asked; empty if it did not fail.</param>
internal sealed record ChecksumReport(IReadOnlyList<ChecksumSample> Samples, Divergence Divergence, string Problem)
{
    public const int SamplesMax = 4;

    public static ChecksumReport Empty { get; } = new([], default, "");
}
