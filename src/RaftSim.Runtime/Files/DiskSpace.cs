using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Queries the volume that holds a directory.</summary>
internal static class DiskSpace
{
    /// <summary>Returns the bytes that this process may still write; <see langword="null"/> if that is not known.</summary>
    public static long? FreeIn(string? folder) => Ask(
        folder, static drive => drive.AvailableFreeSpace is var free && (free > 0 || drive.TotalSize > 0) ? free : (long?)null);

    /// <summary>Whether the files of a directory are kept in memory, as in a tmpfs.</summary>
    public static bool IsMemory(string folder) => Ask(folder, static drive => drive.DriveType == DriveType.Ram);

    /// <summary>
    /// Throws <see cref="IOException"/> unless a file can grow by <paramref name="more"/> bytes and still leave a reserve on its
    /// volume, which may also hold a server's log. Does nothing for other streams.
    /// </summary>
    public static void RequireRoom(Stream target, long more)
    {
        if (target is FileStream { CanSeek: true } file && Path.GetDirectoryName(file.Name) is var folder
            && FreeIn(folder) is { } free
            && RestoreSpace.ReserveFor(file.Position + more) is var reserve && free - reserve < more)
        {
            throw new IOException($"{folder} has {ByteCount.Text(free)} of free disk space, but the archive needs at least "
                + $"{ByteCount.Text(more)} more, and {ByteCount.Text(reserve)} must stay free");
        }
    }

    private static T? Ask<T>(string? folder, Func<DriveInfo, T> question)
    {
        try
        {
            return string.IsNullOrEmpty(folder) ? default : question(new DriveInfo(Path.GetFullPath(folder)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The directory is missing, or is a Windows network share.
            return default;
        }
    }
}
