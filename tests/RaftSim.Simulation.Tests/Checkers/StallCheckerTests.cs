using RaftSim.Autopilot;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the check of stalls with forged states, which are 2 s apart. The timeout is 15 s.</summary>
public sealed class StallCheckerTests
{
    private readonly StallChecker _evidence = new();
    private AutopilotState _before = new();
    private int _round;

    [Theory]
    [InlineData(8, 5, 6, 16, true)]
    [InlineData(7, 5, 6, 16, false)]
    [InlineData(8, 5, 6, 14, false)]
    [InlineData(8, 4, 6, 16, false)]
    [InlineData(8, 5, 5, 16, false)]
    public void A_stall_needs_one_index_below_the_commit_index_for_the_timeout(
        int rounds, ulong indexBefore, ulong commit, int seconds, bool isRight)
    {
        for (int i = 0; i < rounds; i++)
        {
            Assert.Null(Show(indexBefore, commit, stalledSeconds: 0));
        }

        Assert.Equal(isRight, Show(5, commit, seconds) is null);
    }

    [Fact]
    public void A_stall_that_is_not_shown_is_detected()
    {
        for (int i = 0; i < 19; i++)
        {
            Assert.Null(Show(5, 6, stalledSeconds: 0));
        }

        Assert.Contains("does not show s2 as stalled", Show(5, 6, stalledSeconds: 0), StringComparison.Ordinal);
    }

    private string? Show(ulong index, ulong commit, int stalledSeconds)
    {
        _round++;
        ServerStats stats = new(Duration.Milliseconds(_round), new(1), new(index))
        {
            StalledFor = Duration.Seconds(stalledSeconds),
        };
        AutopilotState state = new() { Servers = [new() { Server = new() { Id = new("s2") }, Stats = stats }] };
        LiveServerState leader = new(new(Duration.Seconds(2L * _round).Nanos), default, 1, Duration.Seconds(5), state)
        {
            RequestTimeout = Duration.Seconds(10),
            StateInterval = Duration.Seconds(2),
        };
        string? wrong = _evidence.Check(state, _before, new(commit), leader);
        _before = state;
        return wrong;
    }
}
