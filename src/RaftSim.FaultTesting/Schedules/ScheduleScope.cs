namespace RaftSim.Testing;

/// <summary>What a test has, so that its schedules can aim at that.</summary>
internal sealed record ScheduleScope
{
    public Func<FaultStepKind, bool> CanApply { get; init; } = static kind => kind != FaultStepKind.DelayJob;

    public PayloadCodec Codec { get; init; } = new();

    public bool IsRealTime { get; init; }

    public bool HasClientCode { get; init; }

    /// <summary>Whether it has a <see cref="FaultTest{TMachine}.LeaderJob"/>, which only a pause can delay.</summary>
    public bool HasLeaderJob { get; init; }

    public bool HasUpgrade { get; init; }

    /// <summary>Whether a check needs servers that stay dead.</summary>
    public bool Settles { get; init; }
}
