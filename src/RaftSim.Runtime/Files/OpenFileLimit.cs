using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>
/// Derives connection limits from the file descriptor limit. A process that runs out of descriptors crashes when it next loads
/// code, and every connection uses one. So each port gets only a share of the limit.
/// </summary>
internal static partial class OpenFileLimit
{
    // Descriptors reserved for the server's binaries, its log and its outgoing connections.
    private const ulong Reserved = 200;
    private const ulong Ports = 3;
    private const int ConnectionsMin = 16;

    /// <summary>Returns the connection limit of one port in this process, at most the requested value.</summary>
    public static int ConnectionsMax(int requested)
    {
        int openFilesResource = OperatingSystem.IsMacOS() ? 8 : 7;
        if (OperatingSystem.IsWindows() || GetRLimit(openFilesResource, out RLimit limits) != 0)
        {
            return requested;
        }

        return ConnectionsMax(requested, limits.Current);
    }

    /// <summary>Returns the connection limit for a given file descriptor limit.</summary>
    public static int ConnectionsMax(int requested, ulong filesMax)
    {
        ulong perPort = (filesMax - Math.Min(filesMax, Reserved)) / Ports;
        return Math.Min(requested, (int)Math.Clamp(perPort, ConnectionsMin, int.MaxValue));
    }

    // The resource is RLIMIT_NOFILE.
    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetRLimit(int resource, out RLimit limits);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct RLimit
    {
        public readonly ulong Current;
        public readonly ulong Maximum;
    }
}
