using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Runs a job in successive leadership sessions. It requests the next session only after the previous run has returned.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="inbox">Its inbox.</param>
/// <param name="clock">Its clock.</param>
/// <param name="time">The source of that clock.</param>
/// <param name="logger">Logs the start, end and failure of each run.</param>
internal sealed partial class LeaderJobRunner(
    IOperator server, Inbox inbox, MonotonicClock clock, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan _backoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _backoffMax = TimeSpan.FromSeconds(30);

    // How long a run may outlast its session before a warning is logged.
    private static readonly TimeSpan _gracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>Runs the job until the token is cancelled and the last run has returned.</summary>
    public async Task RunAsync(Func<Tenure, CancellationToken, Task> job, CancellationToken stopping)
    {
        TimeSpan backoff = _backoffMin;
        while (!stopping.IsCancellationRequested)
        {
            if (await RunOnceAsync(job, stopping).ConfigureAwait(false) is { } failedAfter)
            {
                if (failedAfter > _backoffMax)
                {
                    backoff = _backoffMin;
                }

                await Task.Delay(backoff, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                backoff = backoff * 2 < _backoffMax ? backoff * 2 : _backoffMax;
            }
            else
            {
                backoff = _backoffMin;
            }
        }
    }

    // Returns how long the run took if it has failed.
    private async Task<TimeSpan?> RunOnceAsync(Func<Tenure, CancellationToken, Task> job, CancellationToken stopping)
    {
        LeadershipSessionHolder holder = new(clock, time, e => Failed(logger, server.Name, e));
        await using var disposal = holder.ConfigureAwait(false);
        await using var stop = stopping.Register(holder.End).ConfigureAwait(false);
        Task ended = Task.Delay(Timeout.InfiniteTimeSpan, time, holder.Token);

        // If the inbox is closed, the server has stopped, and the stopping token is about to be cancelled.
        inbox.TryPost(ServerInput.LeadershipSessionRequested(holder));
        await Task.WhenAny(holder.Started, ended).ConfigureAwait(false);
        if (!holder.Revalidate())
        {
            return null;
        }

        RaftClient client = new(server) { Stopping = stopping };
        Tenure session = new(client, server.Name, await holder.Started.ConfigureAwait(false), holder.Revalidate);
        Began(logger, server.Name, session.FencingNumber);
        long beganAt = time.GetTimestamp();
        Task<bool> run = Task.Run(() => TryRunAsync(job, session, holder.Token), CancellationToken.None);
        if (await Task.WhenAny(run, ended).ConfigureAwait(false) == ended)
        {
            await ((Task)run).WaitAsync(_gracePeriod, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!run.IsCompleted)
            {
                Lingers(logger, server.Name, session.FencingNumber, _gracePeriod.TotalSeconds);
            }
        }

        if (!await run.ConfigureAwait(false))
        {
            return time.GetElapsedTime(beganAt);
        }

        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Ended(logger, server.Name, session.FencingNumber);
        return null;
    }

    private async Task<bool> TryRunAsync(Func<Tenure, CancellationToken, Task> job, Tenure session, CancellationToken token)
    {
        try
        {
            await job(session, token).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is OperationCanceledException or RaftRequestException
            && (token.IsCancellationRequested || session.Raft.Stopping.IsCancellationRequested))
        {
            // The usual ways in which a job observes the end of its leadership session.
            return true;
        }
        catch (Exception e)
        {
            Failed(logger, server.Name, e);
            return false;
        }
    }

    [LoggerMessage(40, LogLevel.Information, "{Server} starts a leader's job with the fencing token {FencingNumber}")]
    private static partial void Began(ILogger logger, string server, ulong fencingNumber);

    [LoggerMessage(41, LogLevel.Information, "{Server} has ended the leader's job with the fencing token {FencingNumber}")]
    private static partial void Ended(ILogger logger, string server, ulong fencingNumber);

    [LoggerMessage(42, LogLevel.Error, "A leader's job on {Server} has failed")]
    private static partial void Failed(ILogger logger, string server, Exception exception);

    [LoggerMessage(43, LogLevel.Warning,
        "The leader's job on {Server} with the fencing token {FencingNumber} still runs {Seconds} s after it was cancelled")]
    private static partial void Lingers(ILogger logger, string server, ulong fencingNumber, double seconds);
}
