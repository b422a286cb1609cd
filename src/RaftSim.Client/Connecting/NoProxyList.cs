using System.Globalization;
using System.Net;
using System.Net.Sockets;

#if CLIENT
namespace RaftSim.Client;
#else
namespace RaftSim.Grpc;
#endif

/// <summary>
/// The hosts that are reached without a proxy: this machine, and the entries of <c>NO_PROXY</c>. A malformed entry matches
/// nothing. Source: golang.org/x/net/http/httpproxy.
/// </summary>
/// <param name="list">The value of <c>NO_PROXY</c>.</param>
internal sealed class NoProxyList(string list)
{
    private readonly string[] _entries = list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Whether a URL is reached without a proxy.</summary>
    public bool Contains(Uri url)
    {
        // The URL's Host has no IPv6 zone.
        IPAddress? address = ParseAddress(url.Host.Trim('[', ']'));
        return IsThisMachine(url, address) || Array.Exists(_entries, entry => entry is "*" || Matches(entry, url, address));
    }

    // A proxy would connect to its own machine. Go knows only localhost and the loopback addresses, but the client also connects
    // to loopback for a wildcard address and for the names below localhost.
    private static bool IsThisMachine(Uri url, IPAddress? address) => address is null
        ? IsInDomain(url.IdnHost.TrimEnd('.'), "localhost")
        : IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static bool Matches(string entry, Uri url, IPAddress? address)
    {
        if (entry.Split('/') is [string first, _])
        {
            return address is not null && ParseAddress(first) is not null
                && IPNetwork.TryParse(entry, out IPNetwork network) && network.Contains(address);
        }

        (string host, string port) = SplitPort(entry);
        bool matchesPort = port is "" || port.Equals(url.Port.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);
        return matchesPort && (address is null ? IsInDomain(url.IdnHost, host) : address.Equals(ParseAddress(host)));
    }

    // An IPv6 address has a port only after brackets.
    private static (string Host, string Port) SplitPort(string entry)
    {
        if (entry.Split("]:") is [['[', .. string ipv6], string ipv6Port])
        {
            return (ipv6, ipv6Port);
        }

        return entry.Split(':') is [string host, string port] ? (host, port) : (entry, "");
    }

    private static bool IsInDomain(string name, string domain) => domain switch
    {
        "" or "." => false,
        ['*', '.', ..] => IsInDomain(name, domain[1..]),
        ['.', .. string parent] => name.EndsWith($".{ToAscii(parent)}", StringComparison.OrdinalIgnoreCase),
        _ => IsInDomain($".{name}", $".{domain}"),
    };

    private static string ToAscii(string domain)
    {
        try
        {
            return new IdnMapping().GetAscii(domain);
        }
        catch (ArgumentException)
        {
            return domain;
        }
    }

    // .NET would also accept brackets, and read "10" as 0.0.0.10 and "010.0.0.1" as 8.0.0.1.
    private static IPAddress? ParseAddress(string text)
    {
        if (text.StartsWith('[') || !IPAddress.TryParse(text, out IPAddress? address))
        {
            return null;
        }

        if (address.AddressFamily is AddressFamily.InterNetwork)
        {
            return text.Equals(address.ToString(), StringComparison.Ordinal) ? address : null;
        }

        return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }
}
