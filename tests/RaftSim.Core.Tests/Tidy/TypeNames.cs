using System.Text.RegularExpressions;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>Finds the types that source text declares, and the names by which it may use types.</summary>
internal static partial class TypeNames
{
    /// <summary>Returns the types that are not nested in another.</summary>
    public static IEnumerable<string> DeclaredIn(string[] lines) =>
        lines.SelectMany(static line => Declaration().Matches(line)).Select(static type => type.Groups["name"].Value);

    /// <summary>Returns the capitalized names in code, except those of members that follow a dot.</summary>
    public static IEnumerable<string> UsedIn(string[] lines) =>
        lines.SelectMany(static line => Name().Matches(NoCode().Replace(line, ""))).Select(static name => name.Value).Distinct();

    [GeneratedRegex(
        @"^(public|internal) [a-z ]*(class|struct|interface|enum|record|union) (?<name>[A-Z]\w+)", RegexOptions.ExplicitCapture)]
    private static partial Regex Declaration();

    // Comments, texts without interpolation, the members of an enumeration, and the names of declared properties.
    [GeneratedRegex(@"//.*|""[^""{]*""|^    \w+( = \d+)?,$|\w+ \{ get", RegexOptions.ExplicitCapture)]
    private static partial Regex NoCode();

    [GeneratedRegex(@"(?<![\w.])[A-Z]\w+")]
    private static partial Regex Name();
}
