using Microsoft.AspNetCore.Builder;
using RaftSim.Grpc;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Examples;

/// <summary>A server with the store of the SQLite example and a gRPC port, in a process of its own.</summary>
internal static class SqliteProcess
{
    /// <summary>The argument that selects this program.</summary>
    public const string Argument = "sqlite";

    /// <summary>The line that the program prints when it serves.</summary>
    public const string Ready = "ready";

    /// <summary>Makes the command that sets a value.</summary>
    public static byte[] Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => [(byte)key.Length, .. key, .. value];

    /// <summary>Starts server <paramref name="number"/> of those with the given Raft ports.</summary>
    public static ChildServer Start(
        string directory, string engine, int number, int grpcPort, int[] raftPorts) => ChildServer.Start(
        "RaftSim.Integration.Tests.dll", directory, null,
        [Argument, engine, $"s{number}", $"{grpcPort}", .. raftPorts.Select(static port => $"{port}")]);

    /// <summary>Runs until it is killed. The limits are small, so that checkpoints and snapshots are frequent.</summary>
    public static async Task RunAsync(string[] args)
    {
        RaftServerOptions options = new()
        {
            Engine = Engines.Of(args[0]),
            Name = args[1],
            DataFolder = args[1],
            SnapshotEntries = 50,
            TrailingEntries = 10,
        };
        TestBed.Configure(options);
        foreach ((int number, string port) in args[3..].Index())
        {
            options.Peers.Add(new ListedPeer($"s{number}", new ServerAddress($"127.0.0.1:{port}")));
        }

        using SqliteStore store = new();
        await using ServerHost server = new(options, store);
        await using WebApplication grpc = StateMachineWebHost.Create(server, $"127.0.0.1:{args[2]}");
        await Task.WhenAll(server.StartAsync(), grpc.StartAsync());
        Console.WriteLine(Ready);
        await server.Completion;
    }
}
