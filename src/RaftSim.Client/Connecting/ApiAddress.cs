namespace RaftSim.Client;

/// <summary>The HTTP address of a server, apart from the login that it may contain.</summary>
/// <param name="Url">Scheme, host and port, possibly with a path, without a slash at the end.</param>
/// <param name="Login">USER:PASSWORD; <see langword="null"/> if the address has none.</param>
internal sealed record ApiAddress(string Url, string? Login)
{
    /// <summary>The address if neither an option nor a variable names one.</summary>
    public const string Default = "http://127.0.0.1:4646";

    /// <summary>The text that appears in place of a secret.</summary>
    public const string Mask = "***";

    private const string Unix = "unix://";

    /// <summary>The file of a Unix domain socket, if the address names one.</summary>
    public string? SocketFile => Url.StartsWith(Unix, StringComparison.Ordinal) ? Url[Unix.Length..] : null;

    /// <summary>Whether requests use TLS.</summary>
    public bool IsSecure => Url.StartsWith("https:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads addresses that are separated by commas. If one is invalid, the error names its source.</summary>
    public static ApiAddress[] ParseAll(GivenValue list)
    {
        // A password may have a comma, so only a scheme begins the next address.
        List<string> addresses = [];
        foreach (string part in list.Value.TrimEnd(',', ' ').Split(','))
        {
            if (addresses.Count == 0 || part.Contains("://", StringComparison.Ordinal))
            {
                addresses.Add(part);
            }
            else
            {
                addresses[^1] += "," + part;
            }
        }

        return [.. addresses.Select(address => Parse(list.Source, address.Trim()))];
    }

    /// <summary>Returns a text that was given as an address, with a mask in place of its login.</summary>
    public static string Masked(string address) =>
        Split(address) is (string scheme, not null, string rest) ? $"{scheme}{Mask}@{rest}" : address;

    private static ApiAddress Parse(string source, string address)
    {
        if (address.StartsWith(Unix, StringComparison.Ordinal) && address.Length > Unix.Length)
        {
            return new(address, null);
        }

        (string scheme, string? login, string rest) = Split(address);
        if (!Uri.TryCreate(scheme + rest, UriKind.Absolute, out Uri? uri)
            || uri is not { Scheme: "http" or "https", Query: "", Fragment: "" })
        {
            throw new SettingException($"{source} \"{Masked(address)}\": must be a URL such as {Default}");
        }

        // Otherwise a part of the password could be a host, or a part of a path a password.
        return login.AsSpan().ContainsAny("/?#")
            ? throw new SettingException(
                $"{source} \"{Masked(address)}\": must use %2F, %3F and %23 for /, ? and # before an @")
            : new((scheme + rest).TrimEnd('/'), login is null ? null : Uri.UnescapeDataString(login));
    }

    private static (string Scheme, string? Login, string Host) Split(string address)
    {
        int start = address.IndexOf("://", StringComparison.Ordinal) is >= 0 and int colon ? colon + 3 : 0;
        int at = address.LastIndexOf('@');
        return at < start ? ("", null, address) : (address[..start], address[start..at], address[(at + 1)..]);
    }
}
