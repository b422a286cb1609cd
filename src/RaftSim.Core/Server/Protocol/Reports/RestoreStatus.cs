namespace RaftSim.Server;

/// <summary>How far a server's state machine has come with an operator's restore.</summary>
/// <param name="Restore">The restore in progress on that server; zero for none.</param>
/// <param name="Applied">The last entry that the server has applied.</param>
internal sealed record RestoreStatus(LogIndex Restore, LogIndex Applied)
{
    /// <summary>Whether its state machine has entries to apply.</summary>
    public bool IsApplying { get; init; }

    /// <summary>The number of parts of the state that it has verified; 0 before that.</summary>
    public ulong VerifiedParts { get; init; }

    /// <summary>Why it has rejected the state; <see langword="null"/> if it has not.</summary>
    public string? Error { get; init; }

    /// <summary>Returns the message for a follower's rejection.</summary>
    public static string DescribeRejection(string server, string error) => $"{server} cannot restore the state: {error}";
}
