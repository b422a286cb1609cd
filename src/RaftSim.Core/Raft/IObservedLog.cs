namespace RaftSim.Raft;

/// <summary>A consensus engine whose log the simulator can copy for its checkers. Reading changes nothing.</summary>
internal interface IObservedLog
{
    /// <summary>The status, with the exact end of the log.</summary>
    RaftStatus Status { get; }

    /// <summary>The last index whose entry is only on disk; <see cref="EntryAt"/> returns later ones.</summary>
    LogIndex UnloadedThrough { get; }

    /// <summary>A configuration that this leader has proposed, and that <see cref="Status"/> shows only once committed.</summary>
    (LogIndex Index, Configuration Configuration)? HiddenProposal => null;

    /// <summary>Whether anything that the checkers inspect differs from an earlier status.</summary>
    bool HasChangedSince(in RaftStatus status);

    /// <summary>Returns an entry after <see cref="UnloadedThrough"/>.</summary>
    LogEntry EntryAt(LogIndex index);

    /// <summary>Returns the term of an entry of the log.</summary>
    Term TermAt(LogIndex index);
}
