namespace RaftSim.Runtime;

/// <summary>
/// Throttles a snapshot save in favor of client commands: if the commit index advanced during a part, it sleeps for a multiple
/// of the time that the part took. An idle cluster is saved at full speed.
/// </summary>
/// <param name="commit">Returns the commit index of the server being saved from.</param>
/// <param name="time">The clock.</param>
internal sealed class SavePace(Func<LogIndex> commit, TimeProvider time)
{
    private const int PauseFactor = 4;

    // Caps the delay: a slow consumer also makes a part take long, but puts no load on the cluster.
    private static readonly TimeSpan _pauseMax = TimeSpan.FromMilliseconds(30);

    private (LogIndex Commit, long At) _begun = (commit(), time.GetTimestamp());

    /// <summary>Returns the throttle for a server. A save from a server in another process is never throttled.</summary>
    public static SavePace Of(IOperator server) => new(
        () => ((server as ServerHost)?.Status ?? (server as LocalServer)?.Status)?.Commit ?? LogIndex.Zero, TimeProvider.System);

    /// <summary>Completes when the next part may begin.</summary>
    public async Task AfterPartAsync(CancellationToken cancellation)
    {
        LogIndex now = commit();
        if (now != _begun.Commit)
        {
            TimeSpan pause = time.GetElapsedTime(_begun.At) * PauseFactor;
            await Task.Delay(pause < _pauseMax ? pause : _pauseMax, time, cancellation).ConfigureAwait(false);
        }

        _begun = (now, time.GetTimestamp());
    }
}
