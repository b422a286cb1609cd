using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Trial connections, which show whether a new connection to another server would work now.</summary>
internal sealed partial class TcpTransport
{
    /// <summary>Opens a connection beside those of the lanes, and closes it after the handshake. Never blocks.</summary>
    /// <param name="address">The other server.</param>
    /// <param name="completed">Called once by any thread, with the cause of a failure or else "". Must not block.</param>
    internal void StartTrial(ServerAddress address, Action<string> completed) =>
        _ = LaneContext.RunAsync(async () => completed(await RunTrialAsync(address).ConfigureAwait(false)));

    // Every release accepts any number of connections for a lane, and responds to the handshake only after it has accepted the
    // credentials. A stream would be passed on to its engine.
    private async Task<string> RunTrialAsync(ServerAddress address)
    {
        try
        {
            TransportChannel channel = await GetOrAddDialer(address)
                .ConnectAsync(TcpHandshake.NameOf(Lane.Datagram), LaneContext, Closing).ConfigureAwait(false);
            channel.Close();
            return "";
        }
        catch (Exception fault)
        {
            // Whatever the error is, the trial must complete.
            return fault.Message is [_, ..] message ? message : fault.GetType().Name;
        }
    }
}
