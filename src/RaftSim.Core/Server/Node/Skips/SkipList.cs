namespace RaftSim.Server;

/// <summary>Agreed skips, without the oldest of those that were automatic.</summary>
/// <param name="Skips">The skips.</param>
/// <param name="Floor">Automatic skips up to this index may be missing.</param>
internal readonly record struct SkipList(Skip[] Skips, LogIndex Floor)
{
    /// <summary>
    /// How many automatic skips a server keeps although it no longer needs them. A server that is behind learns of them from it.
    /// </summary>
    public const int KeptMax = 32;

    /// <summary>How many automatic skips an announcement has. Only a flood of failing commands leaves more in the log.</summary>
    public const int AnnouncedMax = 256;

    /// <summary>Drops the automatic skips up to an index, except for the latest <paramref name="kept"/> of them.</summary>
    public SkipList Shorten(LogIndex through, int kept)
    {
        if (Skips.Length <= kept)
        {
            return this;
        }

        LogIndex floor = Skips.Where(skip => skip.IsAutomatic && skip.Index <= through).Select(static skip => skip.Index)
            .OrderDescending().Skip(kept).FirstOrDefault();
        return new([.. Skips.Where(skip => !skip.IsAutomatic || skip.Index > floor)], LogIndex.Max(Floor, floor));
    }
}
