using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a real server stops for data that it would misread, and that the previous version keeps it.</summary>
public sealed class StoredTypeTests
{
    private const int Writes = 6;

    // With a snapshot after each entry, only the manifest has the description of the commands.
    [Theory]
    [InlineData(Engines.Builtin, TypeRole.State, 1, "the snapshot")]
    [InlineData(Engines.DotNext, TypeRole.State, 1, "the snapshot")]
    [InlineData(Engines.Builtin, TypeRole.Command, 1, "the commands of the log")]
    [InlineData(Engines.DotNext, TypeRole.Command, 1, "the commands of the log")]
    [InlineData(Engines.Builtin, TypeRole.Command, 1_000, "the commands of the log")]
    [InlineData(Engines.DotNext, TypeRole.Command, 1_000, "the commands of the log")]
    public async Task A_reordered_enum_stops_its_server_and_is_rolled_back(
        string engine, TypeRole role, ulong snapshotEntries, string data)
    {
        string parcel = nameof(Parcels.First);
        IDepot client = (IDepot)Depot.With([role], parcel);
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            3,
            directory.Path,
            stateMachine: _ => Depot.With([role], parcel),
            configure: options =>
            {
                TestBed.KeepDeadServers(options);
                options.SnapshotEntries = snapshotEntries;
            },
            engine: engine);
        LocalServer server = cluster.Servers[2];
        await WriteAsync();
        await cluster.StabilizeAsync();

        await server.StopAsync().DefaultTimeout();
        parcel = nameof(Parcels.ReorderedValues);
        Exception failure = await Assert.ThrowsAsync<ServerFailedException>(async () =>
        {
            await server.StartAsync().DefaultTimeout();
            await cluster.Completion.DefaultTimeout();
        });
        parcel = nameof(Parcels.First);
        await Wait.UntilAsync(() => !server.IsRunning);
        await server.StartAsync().DefaultTimeout();
        await WriteAsync();

        Assert.Matches($@"would misread {data}\. ReorderedSize\.\w+ is stored as", failure.Message);
        QueryReply total = await TestBed.ReplyAsync<QueryReply>(server, new QueryRequest(client.QueryForTotal()));
        Assert.Equal(2 * Writes, client.ReadTotal(total.Result));

        async Task WriteAsync()
        {
            await cluster.StabilizeAsync();
            await using ClientSession session = await TestBed.OpenSessionAsync(server);
            for (int i = 0; i < Writes; i++)
            {
                await session.ApplyAsync(client.CommandFor(1)).DefaultTimeout();
            }
        }
    }
}
