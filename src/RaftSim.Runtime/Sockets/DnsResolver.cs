using System.Net;

namespace RaftSim.Runtime;

/// <summary>Resolves host names on threads of their own, because .NET's async lookup needs the thread pool.</summary>
internal static class DnsResolver
{
    // Any sender can supply a reply address, and a lookup cannot be cancelled. Further lookups use the pool.
    private const int ThreadsMax = 32;

    private static int _threads;

    public static Task<IPAddress[]> ResolveAsync(string host)
    {
        if (Interlocked.Increment(ref _threads) > ThreadsMax)
        {
            Interlocked.Decrement(ref _threads);
            return Dns.GetHostAddressesAsync(host);
        }

        return Task.Factory.StartNew(
            () => Resolve(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private static IPAddress[] Resolve(string host)
    {
        try
        {
            return Dns.GetHostAddresses(host);
        }
        finally
        {
            Interlocked.Decrement(ref _threads);
        }
    }
}
