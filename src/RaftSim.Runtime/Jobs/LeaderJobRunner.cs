using Microsoft.Extensions.Logging;

namespace RaftSim.Runtime;

/// <summary>
/// Runs a job in successive leadership sessions. It requests the next session only after the previous run has returned.
/// </summary>
/// <param name="source">The server.</param>
/// <param name="logger">Logs the start, end and failure of each run.</param>
internal sealed partial class LeaderJobRunner(LeadershipSource source, ILogger logger)
{
    private static readonly TimeSpan _backoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _backoffMax = TimeSpan.FromSeconds(30);

    // How long a run may outlast its session before a warning is logged.
    private static readonly TimeSpan _gracePeriod = TimeSpan.FromSeconds(10);

    private readonly IOperator _server = source.Server;
    private readonly TimeProvider _time = source.Time;

    /// <summary>Lets a test see the exception of each run that has failed.</summary>
    public Action<Exception>? OnFailed { get; init; }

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

                await Task.Delay(backoff, _time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
        LeadershipSessionHolder holder = new(source.Clock, _time, e => Failed(logger, _server.Name, e));
        await using var disposal = holder.ConfigureAwait(false);
        await using var stop = stopping.Register(holder.End).ConfigureAwait(false);
        Task ended = Task.Delay(Timeout.InfiniteTimeSpan, _time, holder.Token);

        // If the server has stopped, the stopping token is about to be cancelled.
        source.RequestSession(holder);
        await Task.WhenAny(holder.Started, ended).ConfigureAwait(false);
        if (!holder.Revalidate())
        {
            return null;
        }

        RaftClient client = new(_server) { Stopping = stopping };
        Tenure session = new(client, _server.Name, await holder.Started.ConfigureAwait(false), holder.Revalidate);
        Began(logger, _server.Name, session.FencingNumber);
        long beganAt = _time.GetTimestamp();
        Task<bool> run = Task.Run(() => TryRunAsync(job, session, holder.Token), CancellationToken.None);
        if (await Task.WhenAny(run, ended).ConfigureAwait(false) == ended)
        {
            await ((Task)run).WaitAsync(_gracePeriod, _time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!run.IsCompleted)
            {
                Lingers(logger, _server.Name, session.FencingNumber, _gracePeriod.TotalSeconds);
            }
        }

        if (!await run.ConfigureAwait(false))
        {
            return _time.GetElapsedTime(beganAt);
        }

        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Ended(logger, _server.Name, session.FencingNumber);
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
            Failed(logger, _server.Name, e);
            OnFailed?.Invoke(e);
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
