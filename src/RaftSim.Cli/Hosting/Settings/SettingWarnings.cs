namespace RaftSim.Cli.Settings;

/// <summary>Collects the warnings about settings, and prints each once. Thread-safe.</summary>
/// <param name="output">The standard error stream.</param>
/// <param name="isDeferred">Whether printing waits for <see cref="Flush"/>.</param>
internal sealed class SettingWarnings(TextWriter output, bool isDeferred = false)
{
    private readonly Lock _gate = new();
    private readonly List<SettingWarning> _all = [];
    private readonly Queue<SettingWarning> _pending = new();
    private bool _isDeferred = isDeferred;

    /// <summary>Adds a warning, unless it is a duplicate.</summary>
    public void Add(SettingWarning warning)
    {
        lock (_gate)
        {
            if (_all.Contains(warning))
            {
                return;
            }

            _all.Add(warning);
            _pending.Enqueue(warning);
            if (!_isDeferred)
            {
                Flush();
            }
        }
    }

    /// <summary>Returns the first warning that matches; <see langword="null"/> if there is none.</summary>
    public SettingWarning? Find(Predicate<SettingWarning> match)
    {
        lock (_gate)
        {
            return _all.Find(match);
        }
    }

    /// <summary>Prints the deferred warnings. Later ones are printed immediately.</summary>
    public void Flush()
    {
        lock (_gate)
        {
            _isDeferred = false;
            while (_pending.TryDequeue(out SettingWarning? warning))
            {
                output.WriteLine($"warning: {CommandLine.FormatError(warning.Text)}");
            }
        }
    }

    /// <summary>Drops the deferred warnings, because an error replaces them.</summary>
    public void Discard()
    {
        lock (_gate)
        {
            _pending.Clear();
        }
    }
}
