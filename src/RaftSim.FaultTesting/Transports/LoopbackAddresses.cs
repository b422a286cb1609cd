using System.Net;
using System.Net.Sockets;

namespace RaftSim.Testing;

/// <summary>Allocates unused addresses on the loopback interface. Thread-safe.</summary>
internal static class LoopbackAddresses
{
    private const int RecentMax = 2_000;

    // A port is free again while its server restarts, so the OS might assign it twice.
    private static readonly Queue<IPEndPoint> _recent = [];
    private static int _hosts;

    /// <summary>Returns a free IP:PORT.</summary>
    public static ServerAddress Next()
    {
        lock (_recent)
        {
            IPEndPoint endpoint;
            do
            {
                using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(NextHost(), 0));
                endpoint = (IPEndPoint)socket.LocalEndPoint!;
            }
            while (_recent.Contains(endpoint));

            _recent.Enqueue(endpoint);
            if (_recent.Count > RecentMax)
            {
                _recent.TryDequeue(out _);
            }

            return new(endpoint.ToString());
        }
    }

    /// <summary>
    /// Returns an IP address. Where all of 127.0.0.0/8 is local, it is one at which no other process binds ports.
    /// </summary>
    public static IPAddress NextHost()
    {
        int host = Interlocked.Increment(ref _hosts);
        byte process = (byte)(1 + (Environment.ProcessId % 250));
        byte hostHigh = (byte)(host / 250 % 250);
        byte hostLow = (byte)(1 + (host % 250));
        return OperatingSystem.IsLinux() ? new([127, process, hostHigh, hostLow]) : IPAddress.Loopback;
    }
}
