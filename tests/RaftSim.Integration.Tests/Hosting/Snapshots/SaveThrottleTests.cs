using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests how a save yields to commands.</summary>
public sealed class SaveThrottleTests
{
    [Theory]
    [InlineData(2, 8)]
    [InlineData(1_000, 30)]
    public async Task A_save_pauses_only_while_the_cluster_commits(int partMilliseconds, int pauseMilliseconds)
    {
        FakeTimeProvider time = new();
        LogIndex commit = new(5);
        SaveThrottle pace = new(() => commit, time);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(pace.AfterPartAsync(default).IsCompletedSuccessfully);

        commit = new(6);
        time.Advance(TimeSpan.FromMilliseconds(partMilliseconds));
        Task pause = pace.AfterPartAsync(default);
        time.Advance(TimeSpan.FromMilliseconds(pauseMilliseconds - 1));
        Assert.False(pause.IsCompleted);
        time.Advance(TimeSpan.FromMilliseconds(1));
        await pause.DefaultTimeout();

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(pace.AfterPartAsync(default).IsCompletedSuccessfully);
    }
}
