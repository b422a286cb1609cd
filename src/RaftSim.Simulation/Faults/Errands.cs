using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>Lets the operator of a strike continue when a server has answered.</summary>
internal static class Errands
{
    private static readonly Duration _lookMin = Duration.Microseconds(250);
    private static readonly Duration _lookMax = Duration.Milliseconds(100);
    private static readonly Duration _patience = Duration.Seconds(15);

    /// <summary>
    /// Sends a request, and passes on the reply, unless peace comes first. It is <see langword="null"/> if the server is down,
    /// stops or takes too long, by default 15 s.
    /// </summary>
    public static void Ask(
        this FaultStrike strike, int server, ServerRequest request, Action<ServerReply?> then, Duration? patience = null)
    {
        SimRequest? asked = strike.Ask(server, request);
        Duration end = strike.World.Now + (patience ?? _patience);
        Look(_lookMin);

        // The first looks come soon, so that the next request can overtake the news of this one.
        void Look(Duration next)
        {
            if (asked is not { IsOver: false } || strike.World.Now >= end)
            {
                then(asked?.Reply);
            }
            else
            {
                strike.Later(next, () => Look(next * 2 < _lookMax ? next * 2 : _lookMax));
            }
        }
    }
}
