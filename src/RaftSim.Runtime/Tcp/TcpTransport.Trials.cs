namespace RaftSim.Runtime;

/// <summary>Trial connections, which show whether a new connection to another server would work now.</summary>
internal sealed partial class TcpTransport
{
    /// <summary>Returns what this server tells the trials of others, if it knows that yet. Called by any thread.</summary>
    internal Func<TrialIdentity?>? FindIdentity { get; set; }

    /// <summary>Opens a connection beside those of the lanes, and closes it after the handshake. Never blocks.</summary>
    /// <param name="address">The other server.</param>
    /// <param name="disk">Its disk id, to check its identity; <see langword="null"/> if it may be unable to tell it.</param>
    /// <param name="completed">Called once by any thread, with the cause of a failure or else "". Must not block.</param>
    internal void StartTrial(ServerAddress address, DiskId? disk, Action<string> completed) =>
        _ = LaneContext.RunAsync(async () => completed(await RunTrialAsync(address, disk).ConfigureAwait(false)));

    // Every release responds to the handshake only after it has accepted the credentials.
    private async Task<string> RunTrialAsync(ServerAddress address, DiskId? disk)
    {
        try
        {
            TransportChannel channel =
                await GetOrAddDialer(address).ConnectTrialAsync(disk, LaneContext, Closing).ConfigureAwait(false);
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
