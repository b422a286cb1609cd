using System.Text.RegularExpressions;
using RaftSim.Client;

namespace RaftSim.Cli.Output;

/// <summary>Redacts secrets from messages that echo user input.</summary>
internal static partial class Secrets
{
    /// <summary>The text that appears in place of a secret.</summary>
    public const string Mask = ApiAddress.Mask;

    /// <summary>Masks the credentials of any URLs in a message.</summary>
    public static string Redact(string message) => UrlCredentials().Replace(message, Mask);

    [GeneratedRegex("""(?<=://)[^\s"]+(?=@)""", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex UrlCredentials();
}
