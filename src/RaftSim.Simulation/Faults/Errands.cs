using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>Lets a fault's simulated operator send a request and continue when the server has replied.</summary>
internal static class Errands
{
    private static readonly Duration _lookMin = Duration.Microseconds(250);
    private static readonly Duration _lookMax = Duration.Milliseconds(100);
    private static readonly Duration _patience = Duration.Seconds(15);

    /// <summary>
    /// Sends a request and passes the reply to a callback, unless the fault phase ends first. The reply is <see langword="null"/>
    /// if the server is down, stops or exceeds the timeout, by default 15 s.
    /// </summary>
    public static void Ask(
        this FaultStrike strike, int server, ServerRequest request, Action<ServerReply?> then, Duration? patience = null)
    {
        SimRequest? asked = strike.Ask(server, request);
        Duration end = strike.World.Now + (patience ?? _patience);
        Look(_lookMin);

        // The first polls come early, so that the next request can arrive before the effect of this one has propagated.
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
