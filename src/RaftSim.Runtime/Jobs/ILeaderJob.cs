namespace RaftSim.Runtime;

/// <summary>Work that runs only on the leader. <see cref="LeaderJobExtensions.AddLeaderJob{TJob}"/> registers it.</summary>
public interface ILeaderJob
{
    /// <summary>
    /// Runs for one tenure. If it returns, it is called again in the next tenure. If it throws, the exception is logged, and
    /// it is called again after a pause.
    /// </summary>
    /// <param name="tenure">The fencing number of this run, and a client for its server.</param>
    /// <param name="cancellationToken">Cancelled when the leadership has ended or is in doubt.</param>
    Task RunAsync(Tenure tenure, CancellationToken cancellationToken);
}
