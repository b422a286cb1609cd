namespace RaftSim.Runtime;

/// <summary>Work that runs only on the leader. <see cref="LeaderJobExtensions.AddLeaderJob{TJob}"/> registers it.</summary>
public interface ILeaderJob
{
    /// <summary>
    /// Runs for one leadership session. If it returns, it is called again in the next session. If it throws, the exception is
    /// logged, and it is retried after a backoff.
    /// </summary>
    /// <param name="tenure">The leadership session: this run's fencing token, and a client for its server.</param>
    /// <param name="cancellationToken">Cancelled when the leadership has ended or is in doubt.</param>
    Task RunAsync(Tenure tenure, CancellationToken cancellationToken);
}
