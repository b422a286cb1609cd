using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>Keeps memory-mapped files from counting toward this process's resident set.</summary>
internal static partial class MappedMemory
{
    private const int MadvDontNeed = 4;

    /// <summary>
    /// On Linux, releases a whole mapping to the page cache (<c>MADV_DONTNEED</c>). Its content is preserved, including dirty
    /// pages. It must be a shared file mapping, because other memory would be zeroed.
    /// </summary>
    public static unsafe void Release(ReadOnlySpan<byte> mapping)
    {
        if (OperatingSystem.IsLinux())
        {
            fixed (byte* start = mapping)
            {
                _ = Madvise(start, (nuint)mapping.Length, MadvDontNeed);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static unsafe partial int Madvise(byte* start, nuint length, int advice);
}
