using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests backups of many parts, and what is checked before a restore begins, with real servers.</summary>
[TestGroup(TestGroup.Exclusive)]
public sealed class LargeRestoreTests
{
    private static readonly byte[] _state = [.. BlobMachine.Noise(6_000_000), .. new byte[3_000_000]];

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_state_of_many_parts_is_saved_and_restored(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new BlobMachine(_state), configure: TestBed.KeepLeader, engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer asked = cluster.Servers.First(server => server != leader);
        RaftClient client = new(asked);
        await using WebApplication api = OperatorWebHost.Create(asked, "127.0.0.1:0");
        await api.StartAsync();
        string[] address = ["-address", api.Urls.Single()];
        var saved = await InProcess.EndAsync(0, directory.Path, null, ["operator", "snapshot", "save", "a.snap", .. address]);
        Assert.Matches(@"^Saving: 8(\.\d)? MiB, .*/s\n", saved.Error);
        await using (FileStream copy = File.Create(Path.Combine(directory.Path, "b.snap")))
        {
            await client.SaveAsync(copy).DefaultTimeout();
        }

        await client.ApplyAsync(new byte[1]).DefaultTimeout();
        var restored =
            await InProcess.EndAsync(0, directory.Path, null, ["operator", "snapshot", "restore", "b.snap", .. address]);
        Assert.Contains("Restoring: 8.6 MiB of 8.6 MiB (100%), ", restored.Error, StringComparison.Ordinal);
        Assert.Equal(SHA256.HashData(_state), (await client.QueryAsync(default).DefaultTimeout()).ToArray());

        await client.ApplyAsync(new byte[1]).DefaultTimeout();
        await using FileStream archive = File.OpenRead(Path.Combine(directory.Path, "a.snap"));
        await client.RestoreAsync(archive).DefaultTimeout();
        Assert.Equal(SHA256.HashData(_state), (await client.QueryAsync(default).DefaultTimeout()).ToArray());
    }

    [Fact]
    public async Task A_restore_is_refused_if_any_server_lacks_the_space()
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await StartAsync(
            directory.Path,
            static message => message.Body is StatsReply { FreeBytes: > 0 } stats
                ? ServerMessage.Of(stats with { FreeBytes = 2_999 }) : message);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        ErrorReply refused = await Wait.ForAsync(async () => await BeginAsync(leader, 1_000) as ErrorReply);
        Assert.Matches(@"^s\d has 2.9 KiB of free disk space, but needs 2.9 KiB to restore a state of 1000 B$", refused.Text);
        Assert.IsType<CommandReply>(await BeginAsync(leader, 999));

        await using LocalCluster alone = await TestBed.StartAsync(servers: 1, directory: Path.Combine(directory.Path, "alone"));
        leader = await alone.WaitForLeaderAsync().DefaultTimeout();
        refused = Assert.IsType<ErrorReply>(await BeginAsync(leader, 1L << 50));
        Assert.Matches("^s1 has .* of free disk space, but needs 2048 TiB to restore a state of 1024 TiB$", refused.Text);
    }

    private static Task<ServerReply> BeginAsync(LocalServer asked, long bytes) => asked
        .RequestAsync(new RestoreSnapshotRequest(new(RestoreVerb.Begin) { Bytes = bytes }, "SumMachine"u8.ToArray()))
        .DefaultTimeout();

    private static Task<LocalCluster> StartAsync(string? directory, Func<ServerMessage, ServerMessage> change)
    {
        LoopbackHub hub = new();
        return TestBed.StartAsync(directory: directory, stateMachine: _ => new SumMachine(), configure: options =>
        {
            TestBed.KeepLeader(options);
            TestBed.Connect(options, hub, change);
        });
    }
}
