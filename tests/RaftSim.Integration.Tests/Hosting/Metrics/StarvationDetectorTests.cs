using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests when thread-pool starvation is reported, with an election timeout of one second.</summary>
[Deterministic]
public sealed class StarvationDetectorTests
{
    private readonly Queue<IThreadPoolWorkItem> _pool = new();
    private readonly StarvationDetector _detector;
    private Duration _starved;
    private int _warnings;

    public StarvationDetectorTests()
    {
        _detector = new(new(_pool.Enqueue), Duration.Seconds(1), time => _starved += time, _ => _warnings++);
        Run(1_000, isStarved: false);
    }

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(400, 350, 0)]
    [InlineData(500, 450, 1)]
    [InlineData(200_000, 199_950, 1)]
    public void Starvation_is_measured_and_causes_at_most_one_warning(int milliseconds, int measured, int warnings)
    {
        Run(milliseconds, isStarved: true);
        Run(1_000, isStarved: false);

        Assert.Equal((Duration.Milliseconds(measured), warnings), (_starved, _warnings));
    }

    [Theory]
    [InlineData(59_000, 1)]
    [InlineData(60_000, 3)]
    public void The_warning_is_repeated_only_after_a_minute_without_starvation(int gap, int warnings)
    {
        for (int burst = 0; burst < 3; burst++)
        {
            Run(1_000, isStarved: true);
            Run(gap, isStarved: false);
        }

        Assert.Equal(warnings, _warnings);
    }

    [Fact]
    public void A_pause_of_the_process_is_not_starvation()
    {
        Assert.Single(_pool);

        _detector.Poll(_detector.NextDeadline + Duration.Seconds(15));

        Assert.Equal((Duration.Zero, 0), (_starved, _warnings));
    }

    private void Run(int milliseconds, bool isStarved)
    {
        for (MonoTime end = _detector.NextDeadline + Duration.Milliseconds(milliseconds); _detector.NextDeadline < end;)
        {
            if (!isStarved && _pool.TryDequeue(out IThreadPoolWorkItem? item))
            {
                item.Execute();
            }

            _detector.Poll(_detector.NextDeadline);
        }
    }
}
