using System.Buffers;
using Microsoft.AspNetCore.Connections;
using RaftSim.DotNext;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the connections of servers with DotNext.</summary>
public sealed class StreamConnectionsTests
{
    private static readonly DiskId _caller = new(1, 1);
    private static readonly DiskId _server = new(2, 2);

    // A server with an emptied directory does not vote or acknowledge entries in the name of its earlier
    // installation, because it refuses connections that are meant for the earlier directory.
    [Fact]
    public async Task A_server_answers_only_for_its_own_data_directory()
    {
        await Assert.ThrowsAnyAsync<IOException>(() => ConnectAsync(meant: new(3, 3), movedTo: default));
        await ConnectAsync(_server, movedTo: default);
    }

    // A copy of a server cannot ask for votes in the name of the original. A server accepts a caller that is not at its
    // configured address only from the address that counts for it.
    [Fact]
    public async Task A_caller_that_has_moved_is_accepted_only_from_its_current_address()
    {
        await Assert.ThrowsAnyAsync<IOException>(() => ConnectAsync(_server, new("copy:1")));
        await Assert.ThrowsAnyAsync<IOException>(() => ConnectAsync(new(3, 3), new("a:2")));
        await ConnectAsync(_server, new("a:2"));
    }

    [Fact]
    public async Task A_client_of_the_last_release_is_heard_without_an_introduction()
    {
        LoopbackHub hub = new();
        await using LoopbackTransport caller = hub.Connect(new("a:2"), static _ => { });
        await using LoopbackTransport server = hub.Connect(new("b:2"), static _ => { });
        using StreamConnections accepting = new(server, _server, new(TimeSpan.FromHours(1)));
        await using IConnectionListener listener = await accepting.BindAsync(MemberList.EndPointOf("b:1"));
        await using Stream stream = await caller.OpenStreamAsync(server.Address);
        await stream.WriteAsync(Introduction.BytesOf(_server));
        await stream.ReadExactlyAsync(new byte[1]).AsTask().DefaultTimeout();

        await stream.WriteAsync(new byte[] { 7, 8, 9 });

        ConnectionContext connection = (await listener.AcceptAsync().AsTask().DefaultTimeout())!;
        Assert.Equal([7, 8, 9], (await connection.Transport.Input.ReadAtLeastAsync(3)).Buffer.ToArray());
    }

    private static async Task ConnectAsync(DiskId meant, ServerAddress movedTo)
    {
        LoopbackHub hub = new();
        await using LoopbackTransport caller = hub.Connect(new("a:2"), static _ => { });
        await using LoopbackTransport server = hub.Connect(new("b:2"), static _ => { });
        RpcTimeouts timeouts = new(TimeSpan.FromHours(1));
        using StreamConnections accepting =
            new(server, _server, timeouts) { Routes = new([new("a:1", _caller, caller.Address)], default) };
        using StreamConnections calling =
            new(caller, _caller, timeouts) { Routes = new([new("b:1", meant, server.Address)], movedTo) };
        await using IConnectionListener listener = await accepting.BindAsync(MemberList.EndPointOf("b:1"));

        await using ConnectionContext connection =
            await calling.ConnectAsync(MemberList.EndPointOf("b:1")).AsTask().DefaultTimeout();

        Assert.NotNull(await listener.AcceptAsync().AsTask().DefaultTimeout());
    }
}
