using System.Net.Sockets;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests when the system gives up a connection between servers.</summary>
public sealed class TcpKeepAliveTests
{
    // An idle connection survives two lost keepalives. The third breaks it within the timeout, or after 4 s.
    [Theory]
    [InlineData(0.001, 4)]
    [InlineData(5, 5)]
    [InlineData(11.5, 11)]
    [InlineData(600, 600)]
    public void Three_keepalives_have_to_be_lost(double writeTimeoutSeconds, int secondsMax)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        TcpSockets.Configure(socket, TimeSpan.FromSeconds(writeTimeoutSeconds));
        int idle = Option(SocketOptionName.TcpKeepAliveTime);
        int interval = Option(SocketOptionName.TcpKeepAliveInterval);
        Assert.Equal(3, Option(SocketOptionName.TcpKeepAliveRetryCount));
        Assert.InRange(idle + (3 * interval), 0, secondsMax);

        int Option(SocketOptionName name) => (int)socket.GetSocketOption(SocketOptionLevel.Tcp, name)!;
    }
}
