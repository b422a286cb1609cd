namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Tests which requests for a new cluster count.</summary>
public sealed class InitScriptTests
{
    private readonly DiscoveryCluster _cluster = new(seed: 1);

    public InitScriptTests() => Array.ForEach([ReasonCode.NotInitialized, ReasonCode.OtherPeers], _cluster.Expect);

    // A server reads its request once in each interval.
    [Theory]
    [InlineData(5, false)]
    [InlineData(7, true)]
    public void A_request_must_outlast_the_formation_delay(int quarters, bool forms)
    {
        Duration quarter = _cluster.Interval / 4;

        _cluster.Start(0, [0], options => options with
        {
            InitRequest = Request(quarter * quarters), FormationDelay = quarter * 6,
        });
        _cluster.World.RunFor(_cluster.Interval * 3);

        Assert.Equal(forms, !_cluster.IsEmpty(0));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_request_of_an_initial_peer_counts_for_the_others(bool isPeer)
    {
        int[] peers = isPeer ? [0, 1] : [0];
        _cluster.Start(0, peers, options => options with
        {
            InitRequest = Request(Duration.Zero), FormationDelay = _cluster.Interval,
        });

        _cluster.Start(1, isPeer ? peers : [1], options => options with
        {
            InitRequest = Request(Duration.Seconds(3_600)),
            FormationDelay = isPeer ? _cluster.Interval : Duration.Seconds(3_600),
            Join = isPeer ? [] : [_cluster.World.AddressOf(0)],
        });
        _cluster.World.RunFor(_cluster.Interval * 4);

        Assert.Equal(isPeer, !_cluster.IsEmpty(0));
    }

    private SimInitRequest Request(Duration lifetime)
    {
        SimInitRequest request = new(() => _cluster.World.Now);
        request.Create(lifetime);
        return request;
    }
}
