using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Queries the volume that holds a directory.</summary>
internal static class DiskSpace
{
    /// <summary>Returns the bytes that this process may still write; <see langword="null"/> if that is not known.</summary>
    public static long? FreeBytes(string? directory) => QueryDrive(directory, static drive =>
    {
        long free = drive.AvailableFreeSpace;
        return free > 0 || drive.TotalSize > 0 ? free : (long?)null;
    });

    /// <summary>Whether the files of a directory are kept in memory, as in a tmpfs.</summary>
    public static bool IsMemory(string directory) => QueryDrive(directory, static drive => drive.DriveType == DriveType.Ram);

    /// <summary>
    /// Throws <see cref="IOException"/> unless a file can grow by <paramref name="extraBytes"/> bytes and still leave a reserve
    /// on its volume, which may also hold a server's log. Does nothing for other streams.
    /// </summary>
    public static void RequireFreeSpace(Stream target, long extraBytes)
    {
        if (target is not FileStream { CanSeek: true } file)
        {
            return;
        }

        string? directory = Path.GetDirectoryName(file.Name);
        if (FreeBytes(directory) is not { } free)
        {
            return;
        }

        long reserve = RestoreSpace.ReserveFor(file.Position + extraBytes);
        if (free - reserve < extraBytes)
        {
            throw new IOException($"{directory} has {ByteCount.Format(free)} of free disk space, but the archive needs at least "
                + $"{ByteCount.Format(extraBytes)} more, and {ByteCount.Format(reserve)} must stay free");
        }
    }

    private static T? QueryDrive<T>(string? directory, Func<DriveInfo, T> selector)
    {
        try
        {
            return string.IsNullOrEmpty(directory) ? default : selector(new DriveInfo(Path.GetFullPath(directory)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The directory is missing, or is a Windows network share.
            return default;
        }
    }
}
