using System.Net;

#if CLIENT
namespace RaftSim.Client;
#else
namespace RaftSim.Grpc;
#endif

/// <summary>
/// Selects the proxy of each request from the environment, as Nomad's client does. .NET's default differs: it reads
/// <c>ALL_PROXY</c> and the system's settings, proxies loopback, and has no <c>*</c>, ports or CIDR ranges in <c>NO_PROXY</c>.
/// Source: Go's <c>http.ProxyFromEnvironment</c>, in golang.org/x/net/http/httpproxy. Thread-safe.
/// </summary>
/// <param name="getEnv">Returns an environment variable.</param>
internal sealed class ProxyRules(Func<string, string?> getEnv) : IWebProxy, ICredentials
{
    private const int SocksPort = 1080;

    private readonly Variable? _http = Read(getEnv, "HTTP_PROXY", "http_proxy");
    private readonly Variable? _https = Read(getEnv, "HTTPS_PROXY", "https_proxy");
    private readonly NoProxyList _excluded = new(Read(getEnv, "NO_PROXY", "no_proxy")?.Value ?? "");

    // A CGI program gets the header Proxy of its client as HTTP_PROXY.
    private readonly bool _isCgi = getEnv("REQUEST_METHOD") is { Length: > 0 };

    /// <inheritdoc/>
    ICredentials? IWebProxy.Credentials
    {
        get => this;
        set => throw new NotSupportedException("The credentials are part of the proxy's URL.");
    }

    /// <summary>Returns why the proxy for a URL is unusable; <see langword="null"/> if it is usable, or there is none.</summary>
    public string? ProblemFor(Uri destination) => VariableFor(destination) is { } variable ? ProblemOf(variable) : null;

    /// <summary>Returns the proxy for a URL, without its credentials; <see langword="null"/> if it has no usable one.</summary>
    public Uri? GetProxy(Uri destination)
    {
        if (VariableFor(destination) is not { Url: { } url } variable || ProblemOf(variable) is not null)
        {
            return null;
        }

        // Error messages of .NET show this URL. Its fragment tells GetCredential the variable, as both may name the same proxy.
        return new($"{url.Scheme}://{url.Host}:{(url.Port < 0 ? SocksPort : url.Port)}/#{variable.Name}");
    }

    /// <inheritdoc/>
    public bool IsBypassed(Uri host) => GetProxy(host) is null;

    /// <summary>Returns the user and password of a result of <see cref="GetProxy"/>, if it has any.</summary>
    public NetworkCredential? GetCredential(Uri uri, string authType)
    {
        Variable? variable = string.Equals(uri.Fragment, $"#{_http?.Name}", StringComparison.Ordinal) ? _http : _https;
        if (variable?.Url?.UserInfo is not { Length: > 0 } userInfo)
        {
            return null;
        }

        string[] parts = Array.ConvertAll(userInfo.Split(':', 2), Uri.UnescapeDataString);
        return new(parts[0], parts.ElementAtOrDefault(1));
    }

    private static Variable? Read(Func<string, string?> getEnv, params string[] names) => names
        .Select(name => getEnv(name) is { Length: > 0 } value ? new Variable(name, value) : null)
        .FirstOrDefault(static variable => variable is not null);

    private static Uri? ParseUrl(string value)
    {
        // .NET has no socks5h, but its socks5 lets the proxy resolve names, too.
        string text = value.Contains("://", StringComparison.Ordinal)
            ? value.Replace("socks5h://", "socks5://", StringComparison.OrdinalIgnoreCase)
            : "http://" + value;
        Uri? url = Uri.TryCreate(text, UriKind.Absolute, out Uri? parsed) ? parsed : null;
        return url is { Scheme: "http" or "https" or "socks4" or "socks4a" or "socks5", Host.Length: > 0 } ? url : null;
    }

    private Variable? VariableFor(Uri destination) =>
        (destination.Scheme is "https" ? _https : _http) is { } variable && !_excluded.Contains(destination) ? variable : null;

    // The value is left out, because it may have a password.
    private string? ProblemOf(Variable variable) => variable switch
    {
        { Url: null } => $"{variable.Name}: must be a URL such as http://proxy:3128",
        _ when _isCgi && variable == _http => $"{variable.Name}: must not be set in a CGI program, which has REQUEST_METHOD",
        _ => null,
    };

    private sealed record Variable(string Name, string Value)
    {
        public Uri? Url => ParseUrl(Value);
    }
}
