namespace RaftSim;

/// <summary>Upper bounds for everything that could otherwise grow without limit.</summary>
public static class Limits
{
    /// <summary>Maximum size of one user command: 1 MiB.</summary>
    public const int CommandBytesMax = 1 << 20;

    /// <summary>
    /// Maximum size of one encoded message, without its frame header: 16 MiB. Larger messages are refused unread.
    /// </summary>
    public const int MessageBytesMax = 16 << 20;

    /// <summary>Maximum number of entries in one Append.</summary>
    public const int AppendEntriesMax = 4_096;

    /// <summary>Maximum size of one log frame: 64 MiB. A larger length means that the frame is corrupt.</summary>
    internal const int LogFrameBytesMax = 64 << 20;

    /// <summary>Maximum number of pending requests on one server; further ones are refused as busy.</summary>
    internal const int PendingRequestsMax = 65_536;

    /// <summary>
    /// Maximum number of client sessions that are open at the same time; further ones are refused as busy.
    /// </summary>
    public const int SessionsMax = 16_384;

    /// <summary>
    /// In a client session, a command's sequence number must be less than this far ahead of the oldest outstanding one.
    /// </summary>
    public const int SessionWindow = 256;

    /// <summary>Maximum size of the results that one client session caches, excluding the newest: 1 MiB.</summary>
    public const int SessionAnswerBytesMax = 1 << 20;

    /// <summary>Maximum size of an idempotency key in UTF-8: 1 KiB.</summary>
    public const int IdempotencyKeyBytesMax = 1 << 10;

    /// <summary>Maximum size of a result that is kept for the repeat of a command with an idempotency key: 1 KiB.</summary>
    public const int IdempotencyResultBytesMax = 1 << 10;

    /// <summary>Maximum size of all ACL records of a cluster together, names and values: 8 MiB.</summary>
    internal const int RecordBytesMax = 8 << 20;

    /// <summary>Maximum size of the manifest in an archive: the ACL records, their encoding, and the configuration.</summary>
    internal const int ArchivedManifestBytesMax = 2 * RecordBytesMax;

    /// <summary>Maximum size of a server's id in UTF-8, in bytes.</summary>
    internal const int ServerIdBytesMax = 256;

    /// <summary>Maximum number of servers in a configuration.</summary>
    internal const int ConfigurationServersMax = 1_000;

    /// <summary>Maximum number of autopilot events that a leader retains; it drops the oldest first.</summary>
    internal const int AutopilotEventsMax = 256;

    /// <summary>Maximum length of such an event's message, in characters; longer messages are truncated.</summary>
    internal const int AutopilotEventCharsMax = 1_000;

    /// <summary>Returns an error message if the size exceeds the command limit; otherwise <see langword="null"/>.</summary>
    internal static string? SizeError(string subject, int bytes) =>
        bytes > CommandBytesMax ? $"{subject} of {bytes} bytes: at most {CommandBytesMax} are allowed" : null;
}
