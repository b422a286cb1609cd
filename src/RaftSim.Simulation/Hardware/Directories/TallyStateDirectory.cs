namespace RaftSim.Simulation.Directories;

/// <summary>
/// The simulated files of a <see cref="DiskTallyMachine"/>: a sequence of transactions that become durable in order. A crash
/// keeps the durable ones and a random prefix of the rest.
/// </summary>
/// <param name="now">Returns the world's virtual time.</param>
internal sealed class TallyStateDirectory(Func<Duration> now) : IStateDirectory
{
    private readonly List<Transaction> _written = [];

    // The transaction count when watching began. Set while the directory is watched, or after it was interrupted.
    private int? _countAtWatch;

    public string Path => "";

    /// <summary>The last transaction; <see langword="null"/> for none.</summary>
    public Transaction? Last => _written.Count > 0 ? _written[^1] : null;

    /// <summary>The index of the last transaction that is durable.</summary>
    public LogIndex DurableIndex => DurableCount is > 0 and int count ? _written[count - 1].Index : LogIndex.Zero;

    // A transaction that is durable makes all earlier ones durable.
    private int DurableCount
    {
        get
        {
            int count = _countAtWatch ?? _written.Count;
            while (count > 0 && _written[count - 1].DurableAt > now())
            {
                count--;
            }

            return count;
        }
    }

    /// <summary>Adds a transaction, which is durable after a delay.</summary>
    public void Write(LogIndex index, byte[] state, byte[] checkpoint, Duration delay) =>
        _written.Add(new(index, state, checkpoint, now() + delay));

    public void Watch() => _countAtWatch = _written.Count;

    public bool TryInterrupt(Prng random)
    {
        if (_countAtWatch >= _written.Count)
        {
            _countAtWatch = null;
        }

        return _countAtWatch is not null;
    }

    public void EndProcess(Action close, Prng random)
    {
        TallyStateDirectory surviving = (TallyStateDirectory)Clone(random);
        close();
        Wipe();
        _written.AddRange(surviving._written);
    }

    public void Wipe()
    {
        _written.Clear();
        _countAtWatch = null;
    }

    public IStateDirectory Clone(Prng random)
    {
        TallyStateDirectory copy = new(now);
        int durable = DurableCount;
        int kept = durable + (int)random.Below((ulong)(_written.Count - durable + 1));
        if (kept > 0)
        {
            copy._written.Add(_written[kept - 1] with { DurableAt = Duration.Zero });
        }

        return copy;
    }

    /// <summary>A state with its checkpoint.</summary>
    internal sealed record Transaction(LogIndex Index, byte[] State, byte[] Checkpoint, Duration DurableAt);
}
