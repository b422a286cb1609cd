using System.Net;
using System.Net.Sockets;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests the start of the web server that fault tests restart on one port.</summary>
public sealed class HostedWebSocketTransportTests
{
    [Fact]
    public async Task A_port_that_is_still_in_use_is_retried()
    {
        ServerAddress address = LoopbackAddresses.Next();
        IPEndPoint endpoint = IPEndPoint.Parse(address.Value);
        using TcpListener holder = new(endpoint);
        holder.Start();
        ReleasingTime time = new(holder);

        await using HostedWebSocketTransport transport = new(address, static _ => { }, time);

        using TcpClient client = new();
        await client.ConnectAsync(endpoint);
        Assert.True(time.HasReleased);
    }

    // Frees the port when the transport begins to wait.
    private sealed class ReleasingTime(TcpListener holder) : TimeProvider
    {
        public bool HasReleased { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            holder.Stop();
            HasReleased = true;
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
