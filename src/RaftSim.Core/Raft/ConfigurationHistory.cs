namespace RaftSim.Raft;

/// <summary>
/// The configurations in the log. The latest one takes effect as soon as it is appended, and is rolled back if its
/// entry is truncated. Source: dissertation §4.1.
/// </summary>
internal sealed class ConfigurationHistory
{
    private readonly List<(LogIndex Index, Configuration Configuration)> _entries = [(LogIndex.Zero, Configuration.Empty)];

    /// <summary>The configuration in effect.</summary>
    public Configuration Latest { get; private set; } = Configuration.Empty;

    /// <summary>The index of the entry that contains it; 0 for none.</summary>
    public LogIndex LatestIndex { get; private set; }

    /// <summary>The configuration before the latest one, if it is still retained; otherwise the latest one.</summary>
    public Configuration Previous => _entries[Math.Max(_entries.Count - 2, 0)].Configuration;

    /// <summary>
    /// Returns the configuration in effect at an index, and the index of its entry. It must not have been discarded.
    /// </summary>
    public (LogIndex Index, Configuration Configuration) At(LogIndex index)
    {
        for (int i = _entries.Count - 1; i >= 0; i--)
        {
            if (_entries[i].Index <= index)
            {
                return _entries[i];
            }
        }

        throw new InvariantException($"the configuration at index {index} is no longer known");
    }

    /// <summary>Replaces all configurations with the one of a snapshot, after which the log starts again.</summary>
    public void Restart(LogIndex index, Configuration configuration)
    {
        _entries.Clear();
        _entries.Add((index, configuration));
        (LatestIndex, Latest) = _entries[^1];
    }

    /// <summary>Records that a configuration was appended to the log.</summary>
    public void Append(LogIndex index, Configuration configuration)
    {
        Invariant.Require(index > LatestIndex, "configurations must be appended in log order");
        _entries.Add((index, configuration));
        (LatestIndex, Latest) = _entries[^1];
    }

    /// <summary>Records that the log was truncated; returns whether that changed the configuration in effect.</summary>
    public bool Truncate(LogIndex from)
    {
        int before = _entries.Count;
        while (_entries[^1].Index >= from)
        {
            _entries.RemoveAt(_entries.Count - 1);
        }

        (LatestIndex, Latest) = _entries[^1];
        return _entries.Count != before;
    }

    /// <summary>
    /// Discards the configurations that were no longer in effect at <paramref name="index"/>; they are not needed any more.
    /// </summary>
    public void DiscardBefore(LogIndex index)
    {
        while (_entries.Count > 1 && _entries[1].Index <= index)
        {
            _entries.RemoveAt(0);
        }
    }
}
