namespace RaftSim.Server;

/// <summary>Checks that there is enough free disk space for an operator's restore.</summary>
internal static class RestoreSpace
{
    // Space reserved for the log and other programs. A smaller file reserves only its own size.
    private const long ReserveBytes = 256 << 20;

    /// <summary>Returns the space that must remain free after writing a file of this size.</summary>
    public static long ReserveFor(long bytes) => Math.Min(bytes, ReserveBytes);

    /// <summary>
    /// Returns an error message if there is no space to store the state twice: in the log and as the new state. Returns
    /// <see langword="null"/> if there is, or if the free space is unknown.
    /// </summary>
    public static string? Check(string server, long stateBytes, long? freeBytes)
    {
        long needed = long.CreateSaturating((2 * (Int128)stateBytes) + ReserveFor(stateBytes));
        return freeBytes is { } free && free < needed
            ? $"{server} has {ByteCount.Format(free)} of free disk space, but needs {ByteCount.Format(needed)} to restore "
                + "a state of "
                + ByteCount.Format(stateBytes)
            : null;
    }
}
