using System.Reflection;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>The built-in example scenarios, embedded from examples/what-if.</summary>
internal static class WhatIfExamples
{
    private const string Prefix = "RaftSim.Cli.WhatIf.";

    private static readonly Assembly _assembly = typeof(WhatIfExamples).Assembly;

    /// <summary>The names of the examples.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        .. _assembly.GetManifestResourceNames().Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(static name => name[Prefix.Length..]).Order(StringComparer.Ordinal),
    ];

    /// <summary>Returns the source text of an example.</summary>
    public static string Read(string name)
    {
        using StreamReader text = new(_assembly.GetManifestResourceStream(Prefix + name)!);
        return text.ReadToEnd();
    }
}
