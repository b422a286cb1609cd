namespace RaftSim.Runtime;

/// <summary>A leadership session: the period in which one run of a leader job may act. Thread-safe.</summary>
public sealed class Tenure
{
    private readonly LeadershipSessionHolder _holder;

    internal Tenure(LeadershipSessionHolder holder, ulong fencingToken, IOperator server)
    {
        _holder = holder;
        FencingNumber = fencingToken;
        Server = server.Name;
        Raft = new RaftClient(server);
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
    public bool IsCurrent => _holder.Revalidate();
}
