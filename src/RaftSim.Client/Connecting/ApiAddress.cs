using System.Globalization;

namespace RaftSim.Client;

/// <summary>The HTTP address of a server, with any embedded credentials split off.</summary>
/// <param name="Url">Scheme, host and port, possibly with a path, without a slash at the end.</param>
/// <param name="Credentials">USER:PASSWORD; <see langword="null"/> if the address has none.</param>
internal sealed record ApiAddress(string Url, string? Credentials)
{
    /// <summary>The address if neither an option nor a variable names one.</summary>
    public const string Default = "http://127.0.0.1:4646";

    /// <summary>The text that appears in place of a secret.</summary>
    public const string Mask = "***";

    /// <summary>The prefix of a Unix socket's address.</summary>
    public const string Unix = "unix://";

    /// <summary>The file of a Unix domain socket, if the address names one.</summary>
    public string? SocketFile => Url.StartsWith(Unix, StringComparison.Ordinal) ? Url[Unix.Length..] : null;

    /// <summary>Whether requests use TLS.</summary>
    public bool IsSecure => Url.StartsWith("https:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads addresses that are separated by commas. If one is invalid, the error names its source.</summary>
    /// <param name="list">URLs, or pairs of host and port.</param>
    /// <param name="isSecure">Whether an address without a scheme uses TLS.</param>
    public static ApiAddress[] ParseAll(SourcedValue list, bool isSecure = false)
    {
        // A password may contain a comma, so a part belongs to the previous address if an @ follows before the next scheme.
        string[] parts = list.Value.TrimEnd(',', ' ').Split(',');
        List<string> addresses = [parts[0]];
        for (int i = 1; i < parts.Length; i++)
        {
            if (parts.Skip(i).TakeWhile(static part => !HasScheme(part)).Any(static part => part.Contains('@')))
            {
                addresses[^1] += "," + parts[i];
            }
            else
            {
                addresses.Add(parts[i]);
            }
        }

        return [.. addresses.Select(address => Parse(list.Source, WithScheme(address.Trim(), isSecure)))];
    }

    /// <summary>Returns an address string with its credentials masked.</summary>
    public static string Masked(string address) =>
        Split(address) is (string scheme, not null, string rest) ? $"{scheme}{Mask}@{rest}" : address;

    private static bool HasScheme(string address) => address.Contains("://", StringComparison.Ordinal);

    private static string WithScheme(string address, bool isSecure)
    {
        int colon = address.LastIndexOf(':');
        bool isHostAndPort = colon > 0 && !address.AsSpan().ContainsAny('/', '@')
            && ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _)
            && Uri.CheckHostName(address[..colon]) is not UriHostNameType.Unknown;
        string scheme = isSecure ? "https://" : "http://";
        return isHostAndPort ? scheme + address : address;
    }

    private static ApiAddress Parse(string source, string address)
    {
        if (address.StartsWith(Unix, StringComparison.Ordinal) && address.Length > Unix.Length)
        {
            return new(address, null);
        }

        (string scheme, string? credentials, string rest) = Split(address);
        if (!Uri.TryCreate(scheme + rest, UriKind.Absolute, out Uri? uri)
            || uri is not { Scheme: "http" or "https", Query: "", Fragment: "" })
        {
            throw new SettingException($"{source} \"{Masked(address)}\": must be a URL such as {Default}");
        }

        // Otherwise part of the password could be mistaken for the host, or part of the path for a password.
        return credentials.AsSpan().ContainsAny("/?#")
            ? throw new SettingException(
                $"{source} \"{Masked(address)}\": must use %2F, %3F and %23 for /, ? and # before an @")
            : new((scheme + rest).TrimEnd('/'), credentials is null ? null : Uri.UnescapeDataString(credentials));
    }

    private static (string Scheme, string? Login, string Host) Split(string address)
    {
        int colon = address.IndexOf("://", StringComparison.Ordinal);
        int start = colon >= 0 ? colon + 3 : 0;
        int at = address.LastIndexOf('@');
        return at < start ? ("", null, address) : (address[..start], address[start..at], address[(at + 1)..]);
    }
}
