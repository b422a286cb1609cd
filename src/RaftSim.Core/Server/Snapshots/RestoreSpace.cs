namespace RaftSim.Server;

/// <summary>Decides whether a disk has room for an operator's restore.</summary>
internal static class RestoreSpace
{
    // What stays free for the log and for other programs. A smaller file needs no more than its own size.
    private const long ReserveBytes = 256 << 20;

    /// <summary>Returns how much must stay free after a file of a size is written.</summary>
    public static long ReserveFor(long bytes) => Math.Min(bytes, ReserveBytes);

    /// <summary>
    /// Returns why a server cannot restore a state, which it holds in its log and then once more as its new state. Returns
    /// <see langword="null"/> if it can, or if its free space is not known.
    /// </summary>
    public static string? Problem(string server, long stateBytes, long? freeBytes)
    {
        long needed = long.CreateSaturating((2 * (Int128)stateBytes) + ReserveFor(stateBytes));
        return freeBytes is { } free && free < needed
            ? $"{server} has {ByteCount.Text(free)} of free disk space, but needs {ByteCount.Text(needed)} to restore a state of "
                + ByteCount.Text(stateBytes)
            : null;
    }
}
