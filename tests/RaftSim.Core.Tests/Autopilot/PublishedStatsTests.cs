using RaftSim.Autopilot;
using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

/// <summary>Servers report a last contact of 10 ms. Rounds are 2 s apart, and wait 1 s for a missing response.</summary>
public sealed class PublishedStatsTests
{
    private readonly DriverRig _bench = new(new Peer("s1"), new Peer("s2"), new Peer("s3")) { Commit = new(1_000) };

    [Fact]
    public void The_last_contact_grows_until_the_server_responds_and_does_not_decide_its_health()
    {
        _bench.Started()["s3"].Answers = false;

        _bench.Run(Duration.Seconds(15));

        Assert.Equal(Duration.Milliseconds(15_010), Published("s3").LastContact);
        Assert.Equal(Duration.Milliseconds(10), Published("s2").LastContact);
        Assert.Equal(Duration.Zero, Published("s1").LastContact);
        Assert.True(_bench.Driver.PublishedState!.Healthy);

        _bench["s3"].Answers = true;
        _bench.Run(Duration.Seconds(1));

        Assert.Equal(Duration.Milliseconds(10), Published("s3").LastContact);
    }

    [Fact]
    public void A_new_leader_counts_from_its_first_round()
    {
        _bench.Started().Driver.Stop();
        _bench.Sleep(Duration.Seconds(60));
        _bench["s3"].Answers = false;

        _bench.Started().Run(Duration.Seconds(5));

        Assert.Equal(Duration.Seconds(5), Published("s3").LastContact);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(long.MaxValue)]
    public void Never_and_the_largest_value_do_not_grow(long nanos)
    {
        _bench.Started()["s3"].Stats = new(new(nanos), new(3), _bench.LastIndex);
        _bench.Run(Duration.Seconds(2));
        _bench["s3"].Answers = false;

        _bench.Run(Duration.Seconds(5));

        Assert.Equal(nanos, Published("s3").LastContact.Nanos);
    }

    // What-if takes an index that advances as a sign of life.
    [Fact]
    public void The_last_index_is_committed_and_advances_only_with_a_response()
    {
        _bench.Commit = new(990);
        _bench.Started()["s3"].Answers = false;
        _bench.Commit = new(995);

        _bench.Run(Duration.Seconds(3));

        Assert.Equal(new(995), Published("s2").LastIndex);
        Assert.Equal(new(990), Published("s3").LastIndex);
    }

    private ServerStats Published(string id)
    {
        AutopilotServerState server = _bench.Driver.PublishedState!.Find(new(id))!;
        return server.PublishedStats ?? server.Stats;
    }
}
