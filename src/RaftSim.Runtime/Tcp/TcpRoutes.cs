using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// The resolved addresses of a server's host name, in the order in which they are tried. The last one that worked comes first.
/// Thread-safe.
/// </summary>
internal sealed class TcpRoutes(TcpAddress address, Func<string, Task<IPAddress[]>> resolve)
{
    private readonly Lock _gate = new();
    private Task<IPAddress[]>? _lookup;
    private IPAddress[] _resolved = [];
    private IPAddress? _preferred;

    /// <summary>Whether the address has a host name, and not an IP address.</summary>
    public bool IsHostName => !IPAddress.TryParse(address.Host, out _);

    /// <summary>
    /// Resolves the name. If DNS fails or is slow, it returns the cached result, if there is one. A lookup that takes longer
    /// than the caller waits continues, and the next caller gets its result.
    /// </summary>
    /// <param name="loop">The caller's event loop, if it runs on one.</param>
    /// <param name="useCache">Cancelled when the cached result should be used instead of waiting.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task<(IPEndPoint[] Addresses, bool IsCached)> FindAsync(
        EventLoop? loop, CancellationToken useCache, CancellationToken cancellation)
    {
        if (IPAddress.TryParse(address.Host, out IPAddress? ip))
        {
            return ([new(ip, address.Port)], false);
        }

        IPAddress[] found = Volatile.Read(ref _resolved);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(found.Length > 0 ? useCache : default, cancellation);
        bool isCached = false;
        try
        {
            found = await ResolveAsync(loop, linked.Token).ConfigureAwait(false);
        }
        catch (Exception) when (found.Length > 0 && !cancellation.IsCancellationRequested)
        {
            isCached = true;
        }

        int first = Math.Max(0, Array.IndexOf(found, Volatile.Read(ref _preferred)));
        IEnumerable<IPAddress> rotated = found[first..].Concat(found[..first]);
        return ([.. rotated.Select(one => new IPEndPoint(one, address.Port))], isCached);
    }

    /// <summary>Resolves the name, and returns at least one address.</summary>
    public async Task<IPAddress[]> ResolveAsync(EventLoop? loop, CancellationToken cancellation)
    {
        Task<IPAddress[]> lookup;
        lock (_gate)
        {
            _lookup ??= resolve(address.Host);
            lookup = _lookup;
        }

        try
        {
            Task ended = loop?.WhenEndedAsync(lookup) ?? lookup;
            await ended.WaitAsync(cancellation).ConfigureAwait(false);
            IPAddress[] found = [.. (await lookup.ConfigureAwait(false)).Distinct()];
            if (found.Length == 0)
            {
                throw new SocketException((int)SocketError.HostNotFound);
            }
            Volatile.Write(ref _resolved, found);
            return found;
        }
        finally
        {
            lock (_gate)
            {
                if (lookup.IsCompleted && _lookup == lookup)
                {
                    _lookup = null;
                }
            }
        }
    }

    /// <summary>
    /// Makes this address the first one to try. The others follow in the resolver's order, which wraps around.
    /// </summary>
    public void Prefer(IPEndPoint endpoint) => Volatile.Write(ref _preferred, endpoint.Address);

    /// <summary>Whether the name had several addresses at its last lookup.</summary>
    public bool HasManyAddresses => Volatile.Read(ref _resolved).Length > 1;

    /// <summary>Makes the address after the one that worked last the first one to try.</summary>
    public void PreferNext()
    {
        if (Volatile.Read(ref _resolved) is { Length: > 0 } found)
        {
            int current = Array.IndexOf(found, Volatile.Read(ref _preferred));
            Volatile.Write(ref _preferred, found[(current + 1) % found.Length]);
        }
    }
}
