namespace RaftSim.Raft;

/// <summary>A consensus module that keeps only part of its log in memory. The server reads the rest back from disk.</summary>
internal interface IPagedConsensus
{
    /// <summary>Returns a range of durable entries to read. Report the result with <see cref="ReadCompleted"/>.</summary>
    bool TryTakeRead(out LogIndex first, out LogIndex last);

    /// <summary>Accepts a non-empty prefix of the entries that <see cref="TryTakeRead"/> requested.</summary>
    void ReadCompleted(LogEntry[] entries);
}
