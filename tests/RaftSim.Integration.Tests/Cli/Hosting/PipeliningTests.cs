using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftSim.Client;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests clients whose next request has always arrived already.</summary>
[TestGroup(TestGroup.CpuBound)]
[Slow]
public sealed class PipeliningTests
{
    private static readonly byte[] _requests =
        Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("GET /missing HTTP/1.1\r\nHost: localhost\r\n\r\n", 10_000)));

    // The pool cannot grow, so connections that keep their threads would block everything else forever.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task More_busy_connections_than_threads_leave_room_for_a_write(string engine)
    {
        using TempDirectory directory = new();
        int[] ports = ChildServer.FreePorts(2);
        string address = $"127.0.0.1:{ports[0]}";
        Dictionary<string, string> runtime = new() { ["DOTNET_ThreadPool_ForceMaxWorkerThreads"] = "2" };
        await using ChildServer server = ChildServer.Start(
            directory.Path, runtime,
            ["server", "--name", "s1", "--engine", engine, "--ephemeral", "--http", address, "--rpc", $"127.0.0.1:{ports[1]}"]);
        await server.Out.WaitForAsync("Engine");
        using ClusterClient client = new(new ClusterClientOptions { Address = address, RetryTime = Wait.Timeout });
        using CancellationTokenSource end = new();
        using SemaphoreSlim served = new(0);

        Task[] connections = [.. Enumerable.Range(0, 16).Select(_ => PipelineAsync(ports[0], served, end.Token))];
        await Task.WhenAll(connections.Select(_ => served.WaitAsync(end.Token))).DefaultTimeout();
        await client.PutVariableAsync("probe", new Dictionary<string, string> { ["k"] = "v" }, null, end.Token).DefaultTimeout();

        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(connections));
    }

    private static async Task PipelineAsync(int port, SemaphoreSlim served, CancellationToken end)
    {
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, port, end);
        NetworkStream stream = client.GetStream();
        await Task.WhenAll(ReceiveAsync(), SendAsync());

        async Task ReceiveAsync()
        {
            await stream.ReadExactlyAsync(new byte[1], end);
            served.Release();
            await stream.CopyToAsync(Stream.Null, end);
        }

        async Task SendAsync()
        {
            while (true)
            {
                await stream.WriteAsync(_requests, end);
            }
        }
    }
}
