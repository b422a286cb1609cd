namespace RaftSim.Server;

/// <summary>
/// An operator's request for a new cluster. It is stored in the server's data directory, so that it is lost together with the
/// data, which no setting is.
/// </summary>
/// <remarks>
/// Unlike a disk's operations, these calls block the server's loop. A server makes them only while its log is empty, and once
/// afterwards. So a request is withdrawn durably before the server handles its next input.
/// </remarks>
internal interface IInitRequest
{
    /// <summary>The data directory as an argument for a shell, for advice.</summary>
    string QuotedDirectory { get; }

    /// <summary>Whether the data directory has a request that has not expired.</summary>
    bool IsPending();

    /// <summary>
    /// Describes the date of the latest request that does not count because of it; <see langword="null"/> if there is none. The
    /// text follows the words "is dated", and stays the same while the request does.
    /// </summary>
    string? DescribeExpiredDate();

    /// <summary>Deletes the request durably. Returns whether it was pending.</summary>
    bool Withdraw();
}
