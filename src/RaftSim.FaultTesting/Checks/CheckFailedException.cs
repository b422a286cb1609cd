namespace RaftSim.Testing;

/// <summary>A built-in check of a fault test has failed.</summary>
/// <param name="describe">Returns the message. Most failures are discarded by shrinking, so it runs only on demand.</param>
internal sealed class CheckFailedException(Func<string> describe) : Exception
{
    private readonly Lazy<string> _message = new(describe);

    public CheckFailedException(string message) : this(() => message) { }

    public override string Message => _message.Value;

    /// <summary>The operations that suffice to violate a model; <see langword="null"/> for other checks.</summary>
    public Lazy<HistoryEntry[]>? History { get; init; }

    /// <summary>How many entries of the log have led to the failure; <see langword="null"/> for all.</summary>
    public int? Entries { get; init; }

    public static void ThrowIf(string? violation)
    {
        if (violation is not null)
        {
            throw new CheckFailedException(violation);
        }
    }
}
