using System.Net;
using System.Net.Sockets;

namespace RaftSim.Race;

/// <summary>
/// Chooses the ports of members, which need to know each other's ports before they start. They lie below the ephemeral range,
/// because another socket could get an ephemeral port while its member is down.
/// </summary>
internal static class Ports
{
    private const int First = 10_000;
    private const int Count = 10_000;

    // Concurrent benchmark processes begin at different ports.
    private static int _taken = Environment.ProcessId % 100 * 100;

    /// <summary>Returns ports that are free now, and that no earlier call has returned.</summary>
    public static int[] Free(int count) =>
        [.. Enumerable.Range(0, Count).Select(static _ => First + (_taken++ % Count)).Where(IsFree).Take(count)];

    private static bool IsFree(int port)
    {
        using TcpListener listener = new(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
