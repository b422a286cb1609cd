using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Lets servers form a first cluster. They must do so as soon as they may, and never while they disagree
/// (docs/decisions/0002-forming-a-cluster.md).
/// </summary>
/// <param name="place">Their world.</param>
/// <param name="founders">The servers, from 0 on. So server 0 writes the first configuration, and leads.</param>
internal sealed class FirstMeeting(MeetingPlace place, int[] founders)
{
    /// <summary>Starts the servers in any order. One may have wrong settings at first or a delay, or lose its disk.</summary>
    public void Form()
    {
        int last = place.AnyOf(founders);
        foreach (int server in founders.Where(server => server != last))
        {
            place.Start(server, founders);
            place.Idle();
        }

        switch (place.Random.Below(8))
        {
            case 0:
                Disagree(last, ReasonCode.OtherRegion, static options => options with { Region = "elsewhere" });
                break;
            case 1:
                Disagree(last, ReasonCode.OtherPeers,
                    static options => options with { Peers = [.. options.Peers, new ListedPeer("z", new("z:4647"))] });
                break;
            case 2:
                Disagree(last, ReasonCode.SameName, options => options with { Name = $"s{(last + 1) % founders.Length}" });
                break;
            case 3:
                Listen(last);
                return;
            case 4 or 5:
                Replace(place.AnyOf([.. founders.Where(server => server != last)]));
                break;
        }

        place.Start(last, founders);
        place.Await(HasFormed, MeetingPlace.Soon, "all listed servers run, but they form no cluster");
    }

    private bool HasFormed() => Array.TrueForAll(founders, server => place.IsMember(server, 0));

    private void Disagree(int server, ReasonCode reason, Func<ServerOptions, ServerOptions> mistake)
    {
        place.Expect(reason);
        place.Start(server, founders, mistake);
        place.Forbid(() => !place.IsEmpty(0), place.Interval * 2, $"a cluster forms in spite of {reason}");
        foreach (int reporter in reason == ReasonCode.SameName ? [0] : founders)
        {
            place.AwaitRefusal(reporter, EventAction.FormCluster, reason, MeetingPlace.Soon);
        }
    }

    // The others have met the server with its former disk.
    private void Replace(int server)
    {
        place.World.Wipe(server);
        place.Start(server, founders);
    }

    private void Listen(int server)
    {
        Duration delay = place.Interval * (1 + (int)place.Random.Below(3));
        place.Start(server, founders, options => options with { FormationDelay = delay });
        place.Require(place.HasReported(server, EventAction.FormCluster, EventPhase.Issued), "a delay is not reported");
        place.Forbid(() => !place.IsEmpty(0), delay - MeetingPlace.Soon, "a cluster forms before the delay has passed");
        place.Await(HasFormed, (place.Interval * 2) + MeetingPlace.Soon, "no cluster forms after the delay");
    }
}
