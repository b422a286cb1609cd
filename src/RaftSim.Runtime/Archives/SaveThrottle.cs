namespace RaftSim.Runtime;

/// <summary>
/// Throttles a snapshot save in favor of client commands: if the commit index advanced during a part, it sleeps for a multiple
/// of the time that the part took. An idle cluster is saved at full speed.
/// </summary>
/// <param name="commit">Returns the commit index of the server being saved from.</param>
/// <param name="time">The clock.</param>
internal sealed class SaveThrottle(Func<LogIndex> commit, TimeProvider time)
{
    private const int DelayFactor = 4;

    // Caps the delay: a slow consumer also makes a part take long, but puts no load on the cluster.
    private static readonly TimeSpan _delayMax = TimeSpan.FromMilliseconds(30);

    private (LogIndex Commit, long At) _partStart = (commit(), time.GetTimestamp());

    /// <summary>Returns the throttle for a server. A save from a server in another process is never throttled.</summary>
    public static SaveThrottle Of(IOperator server) => new(() => CommitOf(server), TimeProvider.System);

    /// <summary>Completes when the next part may begin.</summary>
    public async Task AfterPartAsync(CancellationToken cancellation)
    {
        LogIndex now = commit();
        if (now != _partStart.Commit)
        {
            TimeSpan delay = time.GetElapsedTime(_partStart.At) * DelayFactor;
            await Task.Delay(delay < _delayMax ? delay : _delayMax, time, cancellation).ConfigureAwait(false);
        }

        _partStart = (now, time.GetTimestamp());
    }

    private static LogIndex CommitOf(IOperator server) => server switch
    {
        ServerHost host => host.Status.Commit,
        LocalServer local => local.Status.Commit,
        _ => LogIndex.Zero,
    };
}
