namespace RaftSim.Runtime;

/// <summary>The shares of the heap that waiting requests may use. Without a limit, that is the machine's memory.</summary>
internal static class RequestMemory
{
    private static readonly long _heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The <see cref="Server.RequestBudget"/> of a server or a session. A leader has each command twice.</summary>
    public static long RequestBytesMax => _heapBytes / 12;

    /// <summary>
    /// For the bodies of all HTTP requests. Until its response is sent, a body is also held as text, as a command and as that
    /// response, which together have about six times its size.
    /// </summary>
    public static long BodyBytesMax => _heapBytes / 20;

    /// <summary>For what all connections of a web server have received, but its handlers have not read.</summary>
    public static long UnreadBytesMax => _heapBytes / 8;
}
