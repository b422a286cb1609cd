using System.Globalization;

namespace RaftSim.Cli.Output;

/// <summary>Formats the version of a server's state machine.</summary>
internal static class CodeVersionText
{
    /// <summary>Returns the number, or <c>unknown</c>, which must not be mistaken for the default version 0.</summary>
    public static string Of(ulong? version) => version?.ToString(CultureInfo.InvariantCulture) ?? "unknown";
}
