using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how long an empty server asks the cluster of its predecessor for admission. Source: decision 2.</summary>
public sealed class JoinStateTests
{
    // The server gives up after it has asked in vain for two failure timeouts. A pause of its own does not count.
    [Theory]
    [InlineData(0, 11)]
    [InlineData(60, 70)]
    public void Only_the_time_of_asking_counts_as_silence(int pause, int givesUpAt)
    {
        ServerOptions options = new() { Name = "s1", Address = new("s1:1"), Peers = [], WallClockOrigin = default };
        ThisServer self = new(options, engine: null, default);
        JoinState join = new(self);
        join.BeginRejoin(default);
        self.Listening.RecordDelay(default, new(Duration.Seconds(pause).Nanos));

        int second = Enumerable.Range(1 + pause, 100).First(at => join.TryAbortRejoin(new(Duration.Seconds(at).Nanos)));

        Assert.Equal((givesUpAt, false), (second, join.IsJoining));
    }
}
