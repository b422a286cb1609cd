namespace RaftSim.Runtime;

/// <summary>
/// Derives connection limits from the file descriptor limit. A process that runs out of descriptors crashes when it next loads
/// code, and every connection uses one. So each port gets only a share of the limit.
/// </summary>
internal static class OpenFileLimit
{
    // Descriptors reserved for the server's binaries, its log and its outgoing connections.
    private const ulong Reserved = 200;
    private const ulong Ports = 3;
    private const int ConnectionsMin = 16;

    /// <summary>Returns the connection limit of one port in this process, at most the requested value.</summary>
    public static int ConnectionsMax(int requested) =>
        ProcessLimits.OpenFiles is { } filesMax ? ConnectionsMax(requested, filesMax) : requested;

    /// <summary>Returns the connection limit for a given file descriptor limit.</summary>
    public static int ConnectionsMax(int requested, ulong filesMax)
    {
        ulong perPort = (filesMax - Math.Min(filesMax, Reserved)) / Ports;
        return Math.Min(requested, (int)Math.Clamp(perPort, ConnectionsMin, int.MaxValue));
    }
}
