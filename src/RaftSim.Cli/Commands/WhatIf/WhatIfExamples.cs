using System.Reflection;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>The questions that come with the program: the files of examples/what-if.</summary>
internal static class WhatIfExamples
{
    private const string Prefix = "RaftSim.Cli.WhatIf.";

    private static readonly Assembly _assembly = typeof(WhatIfExamples).Assembly;

    /// <summary>Their names.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        .. _assembly.GetManifestResourceNames().Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(static name => name[Prefix.Length..]).Order(StringComparer.Ordinal),
    ];

    /// <summary>The text of one.</summary>
    public static string Read(string name)
    {
        using StreamReader text = new(_assembly.GetManifestResourceStream(Prefix + name)!);
        return text.ReadToEnd();
    }
}
