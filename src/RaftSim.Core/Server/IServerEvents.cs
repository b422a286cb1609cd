namespace RaftSim.Server;

/// <summary>
/// Receives a server's answers and events. It is called from within <see cref="ServerNode.Handle"/> and must not call back.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IServerEvents
{
    /// <summary>Delivers the one answer to a request.</summary>
    void Replied(ulong requestId, ServerReply reply);

    /// <summary>Reports something that an operator would want to know.</summary>
    void Raised(in ServerEvent serverEvent);
}
