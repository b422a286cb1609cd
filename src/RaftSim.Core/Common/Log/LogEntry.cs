namespace RaftSim;

/// <summary>
/// The purpose of a log entry. The numbers are stored and sent, so members are only added, never renumbered.
/// </summary>
public enum EntryKind : byte
{
    /// <summary>
    /// An entry without content. A new leader writes one to commit the entries before it (dissertation §6.4).
    /// </summary>
    Noop = 0,

    /// <summary>A command for the state machine.</summary>
    Command = 1,

    /// <summary>A cluster configuration. It takes effect as soon as it is appended (dissertation §4.1).</summary>
    Configuration = 2,
}

/// <summary>One entry of the replicated log. Immutable: the payload does not change once the entry exists.</summary>
/// <param name="Index">The position in the log; at least 1.</param>
/// <param name="Term">The term of the leader that created the entry; at least 1.</param>
/// <param name="Kind">The purpose of the entry.</param>
/// <param name="Payload">The content; empty for <see cref="EntryKind.Noop"/>.</param>
public readonly record struct LogEntry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Payload);
