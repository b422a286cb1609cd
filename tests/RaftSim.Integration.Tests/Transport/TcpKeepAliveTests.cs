using System.Net.Sockets;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests when the system gives up a connection between servers.</summary>
public sealed class TcpKeepAliveTests
{
    // An idle connection survives two lost keepalives. Unacknowledged data breaks it after the time in the options.
    [Theory]
    [InlineData(0.001, 4_000)]
    [InlineData(5, 5_000)]
    [InlineData(11.5, 11_500)]
    [InlineData(600, 600_000)]
    public void Three_keepalives_have_to_be_lost(double writeTimeoutSeconds, int userTimeout)
    {
        const int TcpLevel = 6;
        const int TcpUserTimeout = 18;
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        TcpSockets.Configure(socket, TimeSpan.FromSeconds(writeTimeoutSeconds));
        int idle = Option(SocketOptionName.TcpKeepAliveTime);
        int interval = Option(SocketOptionName.TcpKeepAliveInterval);
        Assert.Equal(3, Option(SocketOptionName.TcpKeepAliveRetryCount));
        Assert.InRange(idle + (3 * interval), 0, userTimeout / 1_000);
        if (OperatingSystem.IsLinux())
        {
            byte[] milliseconds = new byte[sizeof(int)];
            _ = socket.GetRawSocketOption(TcpLevel, TcpUserTimeout, milliseconds);
            Assert.Equal(userTimeout, BitConverter.ToInt32(milliseconds));
        }

        int Option(SocketOptionName name) => (int)socket.GetSocketOption(SocketOptionLevel.Tcp, name)!;
    }
}
