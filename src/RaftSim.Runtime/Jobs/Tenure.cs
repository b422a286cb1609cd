namespace RaftSim.Runtime;

/// <summary>A leadership session: the period in which one run of a leader job may act. Thread-safe.</summary>
public sealed class Tenure
{
    private readonly Func<bool> _isCurrent;

    /// <summary>Creates a session for a unit test of a job. It does not depend on who leads.</summary>
    /// <param name="server">The server for <see cref="Raft"/>, such as one of a <see cref="LocalCluster"/>.</param>
    /// <param name="fencingNumber">The fencing token.</param>
    /// <param name="cancellationToken">Ends the session.</param>
    public Tenure(IOperator server, ulong fencingNumber, CancellationToken cancellationToken = default)
        : this(new RaftClient(server), server.Name, fencingNumber, () => !cancellationToken.IsCancellationRequested)
    {
    }

    internal Tenure(RaftClient raft, string server, ulong fencingToken, Func<bool> isCurrent)
    {
        _isCurrent = isCurrent;
        FencingNumber = fencingToken;
        Server = server;
        Raft = raft;
    }

    /// <summary>
    /// The fencing token: higher than that of every earlier session, on any server. Send it with every write of the job, and have
    /// the receiver reject tokens below the highest it has seen.
    /// </summary>
    public ulong FencingNumber { get; }

    /// <summary>The name of the leader.</summary>
    public string Server { get; }

    /// <summary>A client for that server. Like any client, it keeps working after the session, through the next leader.</summary>
    public RaftClient Raft { get; }

    /// <summary>
    /// Whether the session is still valid. This reads the clock, so right after a process pause it is already false, even if the
    /// cancellation token has not fired yet. Once false, it stays false, and the cancellation token is cancelled.
    /// </summary>
    public bool IsCurrent => _isCurrent();
}
