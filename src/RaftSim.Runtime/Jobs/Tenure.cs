namespace RaftSim.Runtime;

/// <summary>The time in which one run of a leader's job may act. Thread-safe.</summary>
public sealed class Tenure
{
    private readonly TenureHolder _holder;

    internal Tenure(TenureHolder holder, ulong fencingNumber, IOperator server)
    {
        _holder = holder;
        FencingNumber = fencingNumber;
        Server = server.Name;
        Raft = new RaftClient(server);
    }

    /// <summary>
    /// Higher than the number of every earlier tenure, on any server. Send it with whatever the job changes, and let the
    /// receiver refuse a number below the highest that it has seen.
    /// </summary>
    public ulong FencingNumber { get; }

    /// <summary>The name of the server that leads.</summary>
    public string Server { get; }

    /// <summary>A client for that server. Like every client, it also works after the tenure, through the next leader.</summary>
    public RaftClient Raft { get; }

    /// <summary>
    /// Whether the tenure still lasts. This reads the clock, so right after a pause of the process it is already false while the
    /// token may not be cancelled yet. Once it is false, it stays so, and the token is cancelled.
    /// </summary>
    public bool IsCurrent => _holder.IsCurrent();
}
