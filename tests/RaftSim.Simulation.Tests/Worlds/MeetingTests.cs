using RaftSim.Conformance;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Meetings;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the meetings of servers in a world of their own, and their judge.</summary>
public sealed class MeetingTests
{
    public static TheoryData<int> EveryEnding => [.. Enumerable.Range(0, Meeting.Endings.Length)];

    // Goal: the servers keep their promises in every chore and ending. The world that asks for it does not change.
    [Theory]
    [MemberData(nameof(EveryEnding))]
    public void Servers_keep_their_promises(int ending)
    {
        SimWorld origin = new(seed: 1);
        long events = origin.Events;
        for (int key = 1; key <= Repeats.Of(3, 100); key++)
        {
            int? chore = key % 3 == 0 ? null : (key + ending) % Chores.All.Length;
            Meeting.Run(origin, new MeetingPlace(new Draw((ulong)key).At(ending).Stream()), ending, chore);
        }

        Assert.Equal(events, origin.Events);
    }

    // Goal: a server that is admitted as late as after a retry is reported.
    [Fact]
    public void A_late_admission_is_reported()
    {
        MeetingPlace place = new(new Draw(1).Stream());
        place.World.Network.Rule = (from, _, _) => from == 3 ? Verdict.Delay(place.Interval) : Verdict.Keep;
        ViolationException violation = Assert.Throws<ViolationException>(() => Meeting.Run(new SimWorld(seed: 1), place, 0, 1));
        Assert.Equal("meetings", violation.Checker);
        Assert.Contains("the server is not admitted within", violation.Message, StringComparison.Ordinal);
    }

    // Goal: followers that are late with a committed command are reported.
    [Fact]
    public void Late_news_is_reported()
    {
        MeetingPlace place = new(new Draw(1).Stream());
        new FirstMeeting(place, [0, 1, 2]).Form();
        place.World.RunFor(place.Interval * 2);
        place.World.At(1).ApplyMean = place.World.At(2).ApplyMean = place.Interval;
        Violation violation = Assert.Throws<SimulationFailedException>(() => Chores.All[0].Run(new(place))).Result!.Violation!;
        Assert.Equal("meetings", violation.Checker);
    }

    // Goal: a refusal needs a cause, and is reported only once.
    [Fact]
    public void A_needless_or_repeated_refusal_is_reported()
    {
        MeetingPlace place = new(new Draw(1).Stream());
        ServerEvent refusal = new(ServerEventKind.Refused, "no")
        {
            Code = new(EventAction.AddServer, EventPhase.Refused, ReasonCode.SameName),
        };
        Assert.Throws<ViolationException>(() => place.Raised(0, refusal));
        place.Expect(ReasonCode.SameName);
        place.Raised(0, refusal);
        Assert.Throws<ViolationException>(() => place.Raised(0, refusal));
    }
}
