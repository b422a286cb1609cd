namespace RaftSim.Simulation;

/// <summary>
/// Latency and fault settings for the simulated network. Probabilities are per 1000 messages, from 0 to 1000; all are 0 by
/// default.
/// </summary>
internal sealed record LinkOptions
{
    /// <summary>A fault-free network: latency a little over 100 µs, no reordering and no loss.</summary>
    public static LinkOptions Calm { get; } = new();

    /// <summary>The minimum message latency. Default 100 µs.</summary>
    public Duration DelayMin { get; init; } = Duration.Microseconds(100);

    /// <summary>The mean additional latency, exponentially distributed. Default 150 µs.</summary>
    public Duration DelayMean { get; init; } = Duration.Microseconds(150);

    /// <summary>The probability that a message is lost.</summary>
    public int DropPerMille { get; init; }

    /// <summary>The probability that a message arrives twice, the second time later.</summary>
    public int DuplicatePerMille { get; init; }

    /// <summary>The probability that a message arrives a second time, after <see cref="LateMean"/> on average.</summary>
    public int LateCopyPerMille { get; init; }

    /// <summary>How much later such a duplicate arrives, on average. Default 10 s.</summary>
    public Duration LateMean { get; init; } = Duration.Seconds(10);

    /// <summary>The probability that a message is corrupted in transit, which resets its connection.</summary>
    public int CorruptPerMille { get; init; }

    /// <summary>The probability that a message may be reordered within its lane (traffic class).</summary>
    public int ReorderPerMille { get; init; }

    /// <summary>The probability that a message is delayed further, by <see cref="SlowMean"/> on average.</summary>
    public int SlowPerMille { get; init; }

    /// <summary>The mean extra delay of such a message. Default 300 ms.</summary>
    public Duration SlowMean { get; init; } = Duration.Milliseconds(300);

    /// <summary>
    /// Throws <see cref="ArgumentOutOfRangeException"/>, naming the option and its constraint, if a probability or a duration
    /// is out of range.
    /// </summary>
    public void Validate()
    {
        Rule.RequireNotNegative(DelayMin, nameof(DelayMin));
        Rule.RequireNotNegative(DelayMean, nameof(DelayMean));
        Rule.RequireNotNegative(LateMean, nameof(LateMean));
        Rule.RequireNotNegative(SlowMean, nameof(SlowMean));
        Rule.RequirePerMille(DropPerMille, nameof(DropPerMille));
        Rule.RequirePerMille(DuplicatePerMille, nameof(DuplicatePerMille));
        Rule.RequirePerMille(LateCopyPerMille, nameof(LateCopyPerMille));
        Rule.RequirePerMille(CorruptPerMille, nameof(CorruptPerMille));
        Rule.RequirePerMille(ReorderPerMille, nameof(ReorderPerMille));
        Rule.RequirePerMille(SlowPerMille, nameof(SlowPerMille));
    }
}
