namespace RaftSim.Server;

/// <summary>
/// Receives a server's replies and events. It is called from within <see cref="ServerNode.Handle"/> and must not call back.
/// </summary>
internal interface IServerEvents
{
    /// <summary>Delivers the single reply to a request.</summary>
    void Replied(ulong requestId, ServerReply reply);

    /// <summary>Reports an event of interest to operators.</summary>
    void Raised(in ServerEvent serverEvent);
}
