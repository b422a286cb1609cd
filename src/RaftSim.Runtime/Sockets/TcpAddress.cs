using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// The parts of a server's address: <c>10.0.0.1:4647</c>, <c>[fd00::1]:4647</c> or <c>host.example:4647</c>. A host name is
/// resolved on every connect, because its addresses may change.
/// </summary>
internal sealed record TcpAddress(string Host, int Port)
{
    /// <summary>Whether only this machine has the host.</summary>
    public bool IsLoopback => IPAddress.TryParse(Host, out IPAddress? ip)
        ? IPAddress.IsLoopback(ip)
        : Host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses an address; <see langword="null"/> when it is not well-formed.</summary>
    public static TcpAddress? Parse(ServerAddress address)
    {
        string text = address.ToString();
        int colon = text.LastIndexOf(':');
        if (colon <= 0
            || !int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port)
            || port is < 1 or > ushort.MaxValue)
        {
            return null;
        }

        string host = text[..colon];
        if (host is ['[', .., ']'])
        {
            host = host[1..^1];
            return IPAddress.TryParse(host, out IPAddress? ip) && ip.AddressFamily == AddressFamily.InterNetworkV6
                ? new(host, port)
                : null;
        }

        return Uri.CheckHostName(host) is UriHostNameType.IPv4 or UriHostNameType.Dns ? new(host, port) : null;
    }
}
