using System.Net;
using System.Net.Sockets;

namespace RaftSim.Client;

/// <summary>
/// Connects with Happy Eyeballs, as Go and curl do. .NET tries a host's addresses sequentially, so an unreachable one would use
/// up the whole timeout. Source: RFC 8305.
/// </summary>
internal static class Dialer
{
    private static readonly TimeSpan _attemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns a connection to the first address of a host that accepts one.</summary>
    public static Task<Socket> ConnectAsync(DnsEndPoint host, CancellationToken cancellation) =>
        IPAddress.TryParse(host.Host, out IPAddress? address)
            ? OpenAsync(new IPEndPoint(NormalizeTarget(address), host.Port), cancellation)
            : ResolveAsync(host, cancellation);

    /// <summary>Races connection attempts to the endpoints, starting them in order with a short delay.</summary>
    public static async Task<Socket> RaceAsync(EndPoint[] endpoints, CancellationToken cancellation)
    {
        using CancellationTokenSource race = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task<Socket> first = OpenAsync(endpoints[0], race.Token);
        await ((Task)first.WaitAsync(_attemptDelay, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (first.IsCompletedSuccessfully || endpoints.Length == 1)
        {
            return await first.ConfigureAwait(false);
        }

        Socket? winner = null;
        await foreach (Task<Socket> completed in Task.WhenEach(first, RaceAsync(endpoints[1..], race.Token))
            .ConfigureAwait(false))
        {
            if (completed is { Exception: null, IsCanceled: false })
            {
                winner?.Dispose();
                winner = await completed.ConfigureAwait(false);
                await race.CancelAsync().ConfigureAwait(false);
            }
        }

        return winner ?? await first.ConfigureAwait(false);
    }

    /// <summary>Connects to one endpoint.</summary>
    public static async Task<Socket> OpenAsync(EndPoint endpoint, CancellationToken cancellation)
    {
        Socket socket = endpoint is IPEndPoint
            ? new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
            : new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(endpoint, cancellation).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // Maps wildcard addresses to loopback, because users copy a server's bind address.
    private static IPAddress NormalizeTarget(IPAddress address) => address switch
    {
        _ when address.Equals(IPAddress.Any) => IPAddress.Loopback,
        _ when address.Equals(IPAddress.IPv6Any) => IPAddress.IPv6Loopback,
        _ => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address,
    };

    private static async Task<Socket> ResolveAsync(DnsEndPoint host, CancellationToken cancellation)
    {
        // Source: RFC 6761, section 6.3.
        IPAddress[] found = $".{host.Host.TrimEnd('.')}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            ? [IPAddress.Loopback, IPAddress.IPv6Loopback]
            : await Dns.GetHostAddressesAsync(host.Host, cancellation).ConfigureAwait(false);
        return found.Length == 0
            ? throw new SocketException((int)SocketError.HostNotFound)
            : await RaceAsync([.. found.Select(one => new IPEndPoint(one, host.Port))], cancellation).ConfigureAwait(false);
    }
}
