namespace RaftSim.Cli;

/// <summary>
/// The settings of the runtime for a process that computes for a few seconds, as <c>what-if</c> does. The defaults suit servers,
/// and would spend most of these seconds in the compiler or in unoptimized code. The runtime reads settings only at its start.
/// </summary>
internal static class ShortRunSettings
{
    /// <summary>
    /// Returns the environment variables with these settings; <see langword="null"/> if none is missing, as after the second
    /// start. A value that the user has set stays.
    /// </summary>
    public static IReadOnlyDictionary<string, string>? AddTo(IReadOnlyDictionary<string, string> environment)
    {
        Dictionary<string, string> all = new(environment, StringComparer.Ordinal);

        // A profile makes the code faster, but the process ends before that pays for the extra compilation.
        all.TryAdd("DOTNET_TieredPGO", "0");

        // By default, optimization waits until no new method has been called for a while.
        all.TryAdd("DOTNET_TC_CallCountingDelayMs", "0");

        // Hexadecimal. A method that is called less often than this is not worth compiling again.
        all.TryAdd("DOTNET_TC_CallCountThreshold", "400");
        return all.Count > environment.Count ? all : null;
    }
}
