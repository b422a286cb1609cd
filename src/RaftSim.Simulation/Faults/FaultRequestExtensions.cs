using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>Lets a fault's simulated operator send a request and continue when the server has replied.</summary>
internal static class FaultRequestExtensions
{
    private static readonly Duration _pollMin = Duration.Microseconds(250);
    private static readonly Duration _pollMax = Duration.Milliseconds(100);
    private static readonly Duration _defaultTimeout = Duration.Seconds(15);

    /// <summary>
    /// Sends a request and passes the reply to a callback, unless the fault phase ends first. The reply is <see langword="null"/>
    /// if the server is down, stops or exceeds the timeout, by default 15 s.
    /// </summary>
    public static void Send(
        this FaultContext fault, int server, ServerRequest request, Action<ServerReply?> onReply, Duration? timeout = null)
    {
        SimRequest? sent = fault.Send(server, request);
        Duration end = fault.World.Now + (timeout ?? _defaultTimeout);
        Poll(_pollMin);

        // The first polls come early, so that the next request can arrive before the effect of this one has propagated.
        void Poll(Duration next)
        {
            if (sent is null || sent.IsOver || fault.World.Now >= end)
            {
                onReply(sent?.Reply);
            }
            else
            {
                fault.Later(next, () => Poll(next * 2 < _pollMax ? next * 2 : _pollMax));
            }
        }
    }
}
