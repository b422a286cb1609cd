namespace RaftSim.Integration.Tests.Cli;

/// <summary>A clock that jumps ahead at each reading, up to an end.</summary>
internal sealed class JumpingTime(TimeSpan leap, TimeSpan? end = null) : TimeProvider
{
    private long _now;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Math.Min(Interlocked.Add(ref _now, leap.Ticks), end?.Ticks ?? long.MaxValue);
}
