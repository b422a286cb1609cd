namespace RaftSim.DotNext;

/// <summary>
/// Maps DotNext's entries to the kinds of the log. Its internal ones are stored as <see cref="EntryKind.Noop"/>: the first entry
/// of a term without a payload, and a member list with the list. A server's own no-op has one byte.
/// </summary>
internal static class EntryKinds
{
    /// <summary>The payload of the no-op that shows the servers that their leader has committed an entry in its term.</summary>
    public static ReadOnlyMemory<byte> NoopPayload { get; } = new byte[1];

    /// <summary>Whether an entry is DotNext's own. Such entries are not delivered to the server.</summary>
    public static bool IsInternal(in LogEntry entry) =>
        entry.Kind == EntryKind.Noop && entry.Payload.Length != NoopPayload.Length;

    /// <summary>Whether an entry is a <see cref="MemberList"/>.</summary>
    public static bool IsMemberList(in LogEntry entry) => IsInternal(entry) && !entry.Payload.IsEmpty;

    /// <summary>Returns an entry as DotNext sends it.</summary>
    public static BufferedEntry ToDotNext(in LogEntry entry) => new((long)entry.Term.Value, entry.Payload)
    {
        CommandId = IsInternal(entry) ? null : (int)entry.Kind,
        IsConfiguration = IsMemberList(entry),
    };

    /// <summary>Returns the kind of a received entry. Throws if the log could not be opened with it.</summary>
    public static EntryKind KindOf(int? commandId) => commandId switch
    {
        null => EntryKind.Noop,
        >= 0 and <= (int)EntryKind.Configuration => (EntryKind)commandId,
        _ => throw new InvalidDataException($"an entry has the unknown kind {commandId}"),
    };
}
