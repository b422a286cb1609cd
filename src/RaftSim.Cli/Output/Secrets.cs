using System.Text.RegularExpressions;
using RaftSim.Client;

namespace RaftSim.Cli.Output;

/// <summary>Removes secrets from text that repeats what the user has given.</summary>
internal static partial class Secrets
{
    /// <summary>The text that appears in place of a secret.</summary>
    public const string Mask = ApiAddress.Mask;

    /// <summary>Returns a message without the logins of the addresses in it.</summary>
    public static string Hide(string message) => Login().Replace(message, Mask);

    [GeneratedRegex("""(?<=://)[^\s"]+(?=@)""", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Login();
}
