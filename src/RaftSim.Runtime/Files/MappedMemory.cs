using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>Keeps files that are mapped into memory from counting as memory of this process.</summary>
internal static partial class MappedMemory
{
    private const int DontNeed = 4;

    /// <summary>
    /// On Linux, leaves a whole mapping to the system's cache. Its content stays, whether it was written back or not. It must be
    /// a shared mapping of a file, because other memory would be zeroed.
    /// </summary>
    public static unsafe void Release(ReadOnlySpan<byte> mapping)
    {
        if (OperatingSystem.IsLinux())
        {
            fixed (byte* start = mapping)
            {
                _ = Advise(start, (nuint)mapping.Length, DontNeed);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static unsafe partial int Advise(byte* start, nuint length, int advice);
}
