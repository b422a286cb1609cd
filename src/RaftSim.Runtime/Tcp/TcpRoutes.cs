using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// The addresses of a server's name, in the order in which they are tried. The last one that worked comes first.
/// Thread-safe.
/// </summary>
internal sealed class TcpRoutes(TcpAddress address, Func<string, Task<IPAddress[]>> resolve)
{
    private readonly Lock _gate = new();
    private Task<IPAddress[]>? _lookup;
    private IPAddress[] _found = [];
    private IPAddress? _first;

    /// <summary>
    /// Looks up the name. A lookup that takes longer than the caller waits continues, and the next caller gets its
    /// result.
    /// </summary>
    public async Task<IPEndPoint[]> FindAsync(CancellationToken cancellation)
    {
        if (IPAddress.TryParse(address.Host, out IPAddress? ip))
        {
            return [new(ip, address.Port)];
        }

        Task<IPAddress[]> lookup;
        lock (_gate)
        {
            lookup = _lookup ??= resolve(address.Host);
        }

        try
        {
            IPAddress[] found = [.. (await lookup.WaitAsync(cancellation).ConfigureAwait(false)).Distinct()];
            Volatile.Write(ref _found, found);
            int first = Math.Max(0, Array.IndexOf(found, Volatile.Read(ref _first)));
            return found.Length > 0
                ? [.. found[first..].Concat(found[..first]).Select(one => new IPEndPoint(one, address.Port))]
                : throw new SocketException((int)SocketError.HostNotFound);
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
    public void Prefer(IPEndPoint endpoint) => Volatile.Write(ref _first, endpoint.Address);

    /// <summary>Whether the name had several addresses at its last lookup.</summary>
    public bool HasSeveral => Volatile.Read(ref _found).Length > 1;

    /// <summary>Makes the address after the one that worked last the first one to try.</summary>
    public void PreferNext()
    {
        if (Volatile.Read(ref _found) is { Length: > 0 } found)
        {
            Volatile.Write(ref _first, found[(Array.IndexOf(found, Volatile.Read(ref _first)) + 1) % found.Length]);
        }
    }
}
