using RaftSim.Autopilot;
using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

/// <summary>Rounds are 2 s apart, and wait 1 s for a missing response.</summary>
public sealed class ReportAgesTests
{
    private readonly DriverRig _bench = new(new Peer("s1"), new Peer("s2"), new Peer("s3"));

    private ReportAges Ages => _bench.Driver.AgesAt(_bench.Now)!;

    [Fact]
    public void A_report_is_as_old_as_the_start_of_its_round()
    {
        _bench.Started()["s3"].Answers = false;

        // The round of 4 s is still open, so the report is that of 2 s.
        _bench.Run(Duration.Milliseconds(4_500));

        Assert.Equal(Duration.Milliseconds(2_500), Ages.Round);
        Assert.Equal([Duration.Milliseconds(500), Duration.Milliseconds(500), Duration.Milliseconds(4_500)], Ages.Responses);
    }

    [Fact]
    public void A_late_response_is_as_old_as_its_request_even_after_later_requests()
    {
        _bench.Started()["s3"].Answers = false;
        _bench.Run(Duration.Seconds(9));

        _bench.Reply(new("s3"), round: 3);
        _bench.Reply(new("s3"), round: 2);
        _bench.Reply(new("s3"), round: 99);

        Assert.Equal(Duration.Seconds(5), Ages.Responses[2]);
    }

    [Fact]
    public void A_response_to_an_earlier_run_does_not_count()
    {
        _bench.Started().Driver.Stop();
        _bench["s3"].Answers = false;
        _bench.Started().Run(Duration.Seconds(1));

        _bench.Reply(new("s3"), round: 1);

        Assert.Equal(long.MaxValue, Ages.Responses[2].Nanos);
    }
}
