namespace RaftSim.Cli.Settings;

/// <summary>Prints each warning about settings once. Thread-safe.</summary>
/// <param name="output">The standard error stream.</param>
internal sealed class WarningWriter(TextWriter output)
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _printed = new(StringComparer.Ordinal);

    /// <summary>Prints a warning, unless it is a duplicate.</summary>
    public void Add(string warning)
    {
        lock (_gate)
        {
            if (_printed.Add(warning))
            {
                output.WriteLine($"warning: {CommandLine.FormatError(warning)}");
            }
        }
    }
}
