namespace RaftSim.Server;

/// <summary>
/// An operator's request for a new cluster. It is stored in the server's data directory, so that it is lost together with the
/// data, which no setting is.
/// </summary>
internal interface IInitRequest
{
    /// <summary>Whether the data directory has a request that has not expired.</summary>
    bool IsPending();

    /// <summary>Deletes the request durably. Returns whether it was pending.</summary>
    bool Withdraw();
}
