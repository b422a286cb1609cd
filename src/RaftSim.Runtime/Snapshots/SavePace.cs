namespace RaftSim.Runtime;

/// <summary>
/// Makes a save yield to the commands of its cluster: after a part during which something was committed, it pauses for longer
/// than the part took. An idle cluster is saved at full speed.
/// </summary>
/// <param name="commit">Returns the commit index of the server that is asked.</param>
/// <param name="time">The clock.</param>
internal sealed class SavePace(Func<LogIndex> commit, TimeProvider time)
{
    private const int PauseFactor = 4;

    // A part takes long if its reader is slow, and that costs the cluster nothing.
    private static readonly TimeSpan _pauseMax = TimeSpan.FromMilliseconds(30);

    private (LogIndex Commit, long At) _begun = (commit(), time.GetTimestamp());

    /// <summary>Returns the pace for a server. One in another process is never waited for.</summary>
    public static SavePace Of(IOperator server) => new(
        () => ((server as ServerHost)?.Status ?? (server as LocalServer)?.Status)?.Commit ?? LogIndex.Zero, TimeProvider.System);

    /// <summary>Ends when the next part may begin.</summary>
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
