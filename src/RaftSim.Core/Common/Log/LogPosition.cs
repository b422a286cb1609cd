namespace RaftSim;

/// <summary>
/// A position in the log: an index and the term of the entry there. (0, 0) is the position before the first entry.
/// </summary>
/// <param name="Index">The index.</param>
/// <param name="Term">The term of the entry at that index.</param>
public readonly record struct LogPosition(LogIndex Index, Term Term);
