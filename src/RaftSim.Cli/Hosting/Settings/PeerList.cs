using System.Globalization;
using System.Net;
using RaftSim.Http;
using RaftSim.Server;

namespace RaftSim.Cli.Settings;

/// <summary>A list of servers as users type it: NAME=HOST:PORT,… or HOST:PORT,…; HOST is an IP address or a DNS name.</summary>
internal static class PeerList
{
    /// <summary>
    /// Parses the list. If it is invalid, throws the exception that <paramref name="createError"/> creates from the violated
    /// rule.
    /// </summary>
    public static IReadOnlyList<ListedPeer> Parse(string text, Func<string, Exception> createError)
    {
        List<ListedPeer> peers = [];
        foreach (string item in text.Split(',', StringSplitOptions.TrimEntries))
        {
            ListedPeer peer = Peer(item, createError);
            foreach (ListedPeer other in peers)
            {
                if (other.Address.IsSameAs(peer.Address) || (peer.Name.Length > 0 && HasName(other, peer.Name)))
                {
                    throw createError($"must not list {item} twice");
                }
            }

            peers.Add(peer);
        }

        return peers;
    }

    /// <summary>Reads addresses without names: IP:PORT,… or HOST:PORT,…</summary>
    public static IEnumerable<ServerAddress> ParseAddresses(string text, Func<string, Exception> createError) =>
        text.Split(',', StringSplitOptions.TrimEntries).Select(item => Canonical(item) is { } address
            ? new ServerAddress(address)
            : throw createError($"\"{item}\" must be IP:PORT or HOST:PORT"));

    /// <summary>Whether a server is listed under this name.</summary>
    public static bool HasName(ListedPeer peer, string name) =>
        string.Equals(peer.Name, name, StringComparison.Ordinal);

    /// <summary>Reads an IP address and port; returns <see langword="null"/> if the text is something else.</summary>
    public static IPEndPoint? ParseAddress(string text)
    {
        try
        {
            return OperatorWebHost.ParseAddress(text);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static ListedPeer Peer(string item, Func<string, Exception> createError)
    {
        int equals = item.IndexOf('=', StringComparison.Ordinal);
        string? address = Canonical(item[(equals + 1)..]);
        return address is not null && equals != 0
            ? new ListedPeer(equals < 0 ? "" : item[..equals], new ServerAddress(address))
            : throw createError($"\"{item}\" must be NAME=IP:PORT or IP:PORT");
    }

    // Normalizes an address, because servers compare addresses as strings. Host names are not resolved, because their IP
    // addresses may change.
    private static string? Canonical(string text)
    {
        if (ParseAddress(text) is { } address)
        {
            return address.Port > 0 ? address.ToString() : null;
        }

        int colon = text.LastIndexOf(':');
        bool hasHostName = colon > 0 && Uri.CheckHostName(text[..colon]) == UriHostNameType.Dns;
        bool hasPort = ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port);
        return hasHostName && hasPort && port > 0 ? text.ToLowerInvariant() : null;
    }
}
