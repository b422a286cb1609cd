namespace RaftSim.Runtime;

/// <summary>The Raft state of one server at one moment, for the checks of a fault test.</summary>
/// <param name="Term">Its term.</param>
/// <param name="IsElected">Whether it has won the election of that term.</param>
/// <param name="Commit">Its commit index.</param>
/// <param name="First">The index of the first of <paramref name="Terms"/>. Earlier entries are committed.</param>
/// <param name="Terms">The terms of its entries, up to the last one.</param>
/// <param name="Voters">The servers that its engine counts for a majority, by the names that the engine uses.</param>
internal sealed record RaftSample(
    Term Term, bool IsElected, LogIndex Commit, LogIndex First, IReadOnlyList<Term> Terms, IReadOnlyList<string> Voters);

/// <summary>A consensus module of a custom engine that lets a fault test read its log.</summary>
internal interface ISampledConsensus
{
    /// <summary>
    /// Returns the state with the entries from an index on, or from the snapshot if that is later; <see langword="null"/> if it
    /// cannot be read at the moment. Only the server loop may call this.
    /// </summary>
    RaftSample? Sample(LogIndex from);
}
