using System.Text.RegularExpressions;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>The dependencies that directories and projects may have. docs/internals/ARCHITECTURE.md has the picture.</summary>
internal static partial class LayeringRules
{
    // Inside Core, the engines use only Common, and Server and Wire use the engines. The root has no source file.
    private static readonly SortedDictionary<string, string[]> _mayUse = new(StringComparer.Ordinal)
    {
        ["Common"] = [],
        ["Raft"] = [],
        ["Storage"] = [],
        ["Autopilot"] = [],
        ["Server"] = ["Autopilot", "Raft", "Storage", "Wire"],
        ["StateMachines"] = ["Server"],
        ["Wire"] = ["Autopilot", "Raft", "Server"],
    };

    private static readonly SortedDictionary<string, string[]> _mayReference = new(StringComparer.Ordinal)
    {
        ["RaftSim.Core"] = [],
        ["RaftSim.Runtime"] = ["RaftSim.Core"],
        ["RaftSim.Simulation"] = ["RaftSim.Core", "RaftSim.Runtime"],
        ["RaftSim.Http"] = ["RaftSim.Core", "RaftSim.Runtime"],
        ["RaftSim.DotNext"] = ["RaftSim.Core", "RaftSim.Runtime"],
        ["RaftSim.Simulation.DotNext"] = ["RaftSim.DotNext", "RaftSim.Simulation"],

        // Users of fault tests get the rewriter only if they add its package.
        ["RaftSim.FaultTesting"] = ["RaftSim.Core", "RaftSim.DotNext", "RaftSim.Http", "RaftSim.Runtime", "RaftSim.Simulation"],
        ["RaftSim.Testing"] = ["RaftSim.FaultTesting"],

        ["RaftSim.Client"] = [],
        ["RaftSim.Grpc"] = ["RaftSim.Core", "RaftSim.Http", "RaftSim.Runtime"],
        ["RaftSim.Variables"] = ["RaftSim.Core", "RaftSim.Http", "RaftSim.Runtime"],
        ["RaftSim.Verification"] = ["RaftSim.Core", "RaftSim.Simulation", "RaftSim.Variables"],
        ["RaftSim.WhatIf"] = ["RaftSim.Core", "RaftSim.Simulation"],

        ["RaftSim.Cli"] =
        [
            "RaftSim.Client", "RaftSim.Core", "RaftSim.DotNext", "RaftSim.Http", "RaftSim.Runtime", "RaftSim.Simulation",
            "RaftSim.Simulation.DotNext", "RaftSim.Variables", "RaftSim.Verification", "RaftSim.WhatIf",
        ],
    };

    /// <summary>The projects of the core, which use no others, whatever their own rules allow.</summary>
    public static IReadOnlyList<string> CoreProjects { get; } =
    [
        "RaftSim.Core", "RaftSim.DotNext", "RaftSim.FaultTesting", "RaftSim.Http", "RaftSim.Runtime", "RaftSim.Simulation",
        "RaftSim.Simulation.DotNext", "RaftSim.Testing",
    ];

    /// <summary>The directories of Core that have a rule.</summary>
    public static IEnumerable<string> Directories => _mayUse.Keys;

    /// <summary>Returns the directory of Core that contains a file; empty for the root.</summary>
    public static string DirectoryOf(string file) => file.Split('/') is { Length: > 3 } parts ? parts[2] : "";

    /// <summary>
    /// Finds the lines of a Core file that refer to a directory which its own directory may not use: with <c>using</c>, with
    /// its full name, or with the last part alone, which is enough inside the namespace RaftSim. Comments may name any
    /// directory.
    /// </summary>
    public static IEnumerable<string> StrayUses(string file, string[] lines)
    {
        string directory = DirectoryOf(file);
        for (int i = 0; i < lines.Length; i++)
        {
            if (lines[i].TrimStart().StartsWith("//", StringComparison.Ordinal))
            {
                continue;
            }

            foreach (Match use in Use().Matches(lines[i]))
            {
                string other = use.Groups["whole"].Success ? use.Groups["whole"].Value : use.Groups["part"].Value;
                if (other != directory && _mayUse.ContainsKey(other) && !_mayUse[directory].Contains(other))
                {
                    yield return $"{file}:{i + 1}: {lines[i].Trim()}";
                }
            }
        }
    }

    /// <summary>Finds references that a project may not have.</summary>
    public static IEnumerable<string> StrayReferences(string project, IEnumerable<string> references) =>
        _mayReference.TryGetValue(project, out string[]? allowed)
            ? references.Except(allowed, StringComparer.Ordinal).Select(reference => $"{project} -> {reference}")
            : [$"{project} has no rule"];

    /// <summary>Finds references from a project of the core to an extra or to the command.</summary>
    public static IEnumerable<string> ReferencesOutOfCore(string project, IEnumerable<string> references) =>
        CoreProjects.Contains(project, StringComparer.Ordinal)
            ? references.Except(CoreProjects, StringComparer.Ordinal).Select(reference => $"{project} -> {reference}")
            : [];

    // Neither the file's own namespace declaration nor a property in a pattern, { Server.Name: … }, counts as a use.
    [GeneratedRegex(@"(?<!namespace )\bRaftSim\.(?<whole>\w+)\b|(?<![\w.])(?<part>[A-Z]\w+)\.[A-Z]\w*\b(?!:)")]
    private static partial Regex Use();
}
