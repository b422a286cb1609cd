using RaftSim.Server;

namespace RaftSim.Runtime;

// Jobs that run only while this server leads.
public sealed partial class ServerHost
{
    internal LeadershipSource Leadership =>
        new(this, holder => _inbox.TryPost(ServerInput.LeadershipSessionRequested(holder)), () => _clock.Now, _time);

    /// <summary>
    /// Runs a job whenever this server leads, like <see cref="ILeaderJob.RunAsync"/>. Completes when the server has stopped or
    /// the token is cancelled, and the last run has returned. It may be called before <see cref="StartAsync"/>.
    /// </summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellationToken">Cancels the current run, and prevents further ones.</param>
    public async Task RunLeaderJobAsync(Func<Tenure, CancellationToken, Task> job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
        await new LeaderJobRunner(Leadership, _logger).RunAsync(job, stopping.Token).ConfigureAwait(false);

        // The job is cancelled at the beginning of the shutdown.
        await Completion.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
