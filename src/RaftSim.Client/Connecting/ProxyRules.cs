using System.Net;

namespace RaftSim.Client;

/// <summary>
/// Selects a proxy from the environment, as Go and curl do; where they disagree, connects directly. .NET does not support
/// <c>*</c>, ports or CIDR ranges in <c>NO_PROXY</c>, and would send the token through a proxy that the user has excluded.
/// </summary>
/// <param name="getEnv">Returns an environment variable.</param>
internal sealed class ProxyRules(Func<string, SourcedValue?> getEnv)
{
    /// <summary>Returns the proxy for a server; <see langword="null"/> to connect directly.</summary>
    public Uri? ProxyFor(Uri server)
    {
        // Never proxy a loopback address: the proxy would resolve it to its own machine.
        SourcedValue? proxy = Find(server.Scheme + "_proxy") ?? Find("all_proxy");
        if (proxy is null || server.IsLoopback || IsExcluded(server))
        {
            return null;
        }

        string url = proxy.Value.Contains("://", StringComparison.Ordinal) ? proxy.Value : "http://" + proxy.Value;
        url = url.Replace("socks5h:", "socks5:", StringComparison.Ordinal);
        Uri? found = Uri.TryCreate(url, UriKind.Absolute, out Uri? parsed) ? parsed : null;
        return found?.Scheme is "http" or "https" or "socks4" or "socks4a" or "socks5"
            ? found
            : throw (proxy with { Value = ApiAddress.Masked(proxy.Value) }).Invalid("must be a URL such as http://proxy:3128");
    }

    private static bool Matches(string entry, Uri server)
    {
        string port = $":{server.Port}";
        bool hasPort = entry.EndsWith(port, StringComparison.Ordinal) && (entry[0] is '[' || entry.AsSpan().Count(':') == 1);
        if (hasPort)
        {
            entry = entry[..^port.Length];
        }

        if (!IPAddress.TryParse(server.Host, out IPAddress? address))
        {
            return $".{server.IdnHost.TrimEnd('.')}".EndsWith($".{entry.Trim('*', '.')}", StringComparison.OrdinalIgnoreCase);
        }

        return IPNetwork.TryParse(entry, out IPNetwork network)
            ? network.Contains(address)
            : IPAddress.TryParse(entry.Trim('[', ']'), out IPAddress? one) && one.Equals(address);
    }

    private bool IsExcluded(Uri server) => $"localhost,0.0.0.0,::,{getEnv("NO_PROXY")?.Value},{getEnv("no_proxy")?.Value}"
        .Split([',', ' ', '\t'], StringSplitOptions.RemoveEmptyEntries).Any(entry => entry is "*" || Matches(entry, server));

    private SourcedValue? Find(string name) => getEnv(name) ?? getEnv(name.ToUpperInvariant());
}
