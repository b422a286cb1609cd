using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// Lets a leader's commit continue in the background while its disk is slow, because DotNext sends no heartbeat until the commit
/// has returned. Used by one task at a time.
/// </summary>
/// <param name="options">The settings.</param>
/// <param name="clock">The server's clock.</param>
/// <param name="diskHangs">Called with the time that a commit has taken so far, when the heartbeats stop for it.</param>
internal sealed class BackgroundCommit(ServerOptions options, Func<MonoTime> clock, Action<Duration> diskHangs)
{
    // In election timeouts. A commit may wait for two flushes, of three syncs each.
    private const int HangTimeouts = 2;

    private MonoTime _startedAt;

    /// <summary>The latest commit. The log must outlive it.</summary>
    public Task<long> Pending { get; private set; } = Task.FromResult(0L);

    /// <summary>
    /// Starts a commit unless one is pending, and waits for a heartbeat interval at most. Returns the number of entries that it
    /// has committed by then. DotNext calls again after its next replication round.
    /// </summary>
    public async ValueTask<long> CommitAsync(Func<Task<long>> commit)
    {
        if (Pending.IsCompleted)
        {
            // Marks the previous commit's exception as observed. It needs no handling here: a log failure stops the server, and
            // a cancellation belongs to an earlier term.
            _ = Pending.Exception;
            _startedAt = clock();
            Pending = commit();
        }

        await ((Task)Pending).WaitAsync(options.HeartbeatInterval.ToTimeSpan())
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Pending.IsCompleted)
        {
            Duration elapsed = clock() - _startedAt;
            if (elapsed < options.ElectionTimeout * HangTimeouts)
            {
                return 0;
            }

            // Waiting for the commit stops the heartbeats, so the followers elect a leader whose disk works.
            diskHangs(elapsed);
        }

        return await Pending.ConfigureAwait(false);
    }
}
