using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>What clients have seen of a history that a recovery or a restore has dropped is never valid again.</summary>
public sealed class RecoveredIndexTests : IDisposable
{
    private const string Settings = "/v1/operator/autopilot/configuration";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, Compacted.None, false)]
    [InlineData(Engines.DotNext, Compacted.None, false)]
    [InlineData(Engines.Builtin, Compacted.All, true)]
    [InlineData(Engines.DotNext, Compacted.All, true)]
    [InlineData(Engines.DotNext, Compacted.All, false)]
    [Slow]
    public async Task Indexes_and_session_ids_rise_also_after_a_restart(string engine, Compacted compacted, bool isOnDisk)
    {
        await using RecoveryRig rig = new(engine, compacted, isOnDisk);
        await rig.LoseMajorityAsync(servers: 3, droppedWrites: 40);
        await rig.RecoverAsync(RecoveryRig.Recovered);

        ServerHost server = await rig.StartRecoveredAsync(ReturnsAs.Joiner);
        LogIndex first = await OpenSessionAsync(server);
        await rig.WriteKeptAsync(server, times: 25);
        await server.StopAsync().DefaultTimeout();
        server = await rig.StartRecoveredAsync(ReturnsAs.Joiner);
        LogIndex second = await OpenSessionAsync(server);

        Assert.InRange(first, rig.LostLastIndex.Next, second.Previous);
        ProposeRequest inFirst = SumMachine.Add(1) with { Session = new(first, 1, 1) };
        Assert.True((await TestBed.ReplyAsync<CommandReply>(server, inFirst)).Index > second);
        Assert.True((await TestBed.ReplyAsync<WatchReply>(server, new WatchRequest(rig.LostLastIndex))).IsLost);
    }

    // The copy lacks the last writes, and is recovered twice. Neither recovery knows of the other.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_lost_index_passes_no_check_and_blocks_no_query(string engine)
    {
        await RunAsync(engine, "origin", api => WriteAsync(api, "kept"));
        Copy("origin", "first");
        Copy("origin", "second");
        ulong lost = await RunAsync(engine, "origin", api => WriteAsync(api, "lost"));

        foreach (string copy in (string[])["first", "second"])
        {
            string directory = Path.Combine(copy, "s1");
            await InProcess.EndAsync(
                0, _directory.Path, null, "storage", "recover", "--data-dir", directory, "--peers", $"s1={copy}:1", "--yes");
            lost = await RunAsync(engine, copy, async api =>
            {
                Reply read = await api.SendAsync("GET", $"/v1/var/key?index={lost}&wait=5m");
                Assert.Equal("kept", $"{JsonNode.Parse(read.Text)!["Items"]!["value"]}");
                Assert.True(ulong.Parse(read.Header("X-Nomad-Index")!, CultureInfo.InvariantCulture) > lost);
                ulong written = await WriteAsync(api, copy);
                Assert.True(written > lost);
                Assert.Equal(409, (await api.SendAsync("PUT", $"/v1/var/key?cas={lost}", """{"Items":{"a":"b"}}""")).Status);
                Reply settings = await api.SendAsync("GET", Settings);
                string cas = $"{JsonNode.Parse(settings.Text)!["ModifyIndex"]}";
                Assert.Equal("true", (await api.SendAsync("PUT", $"{Settings}?cas={cas}", settings.Text)).Text.Trim());
                return written;
            });
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task One_archive_gives_each_cluster_higher_indexes_than_the_one_before(string engine)
    {
        byte[] archive = [];
        ulong highest = await RunAsync(engine, "origin", async api =>
        {
            await WriteAsync(api, "saved");
            archive = (await api.SendAsync("GET", "/v1/operator/snapshot")).Bytes;
            return await WriteAsync(api, "lost");
        });

        foreach (string cluster in (string[])["first", "second"])
        {
            highest = await RunAsync(engine, cluster, async api =>
            {
                Assert.Equal((200, ""), await api.RestoreAsync(archive));
                Reply read = await api.SendAsync("GET", $"/v1/vars?index={highest}&wait=5m");
                ulong floor = ulong.Parse(read.Header("X-Nomad-Index")!, CultureInfo.InvariantCulture);
                ulong written = await WriteAsync(api, cluster);
                Assert.InRange(floor, highest + 1, written - 1);
                return written;
            });
        }
    }

    private static async Task<LogIndex> OpenSessionAsync(ServerHost server) =>
        (await TestBed.ReplyAsync<SessionReply>(server, new OpenSessionRequest(Duration.Seconds(3_600)))).Session;

    private static async Task<ulong> WriteAsync(ApiServer api, string value)
    {
        Reply reply = await api.SendAsync("PUT", "/v1/var/key", $$$"""{"Items":{"value":"{{{value}}}"}}""");
        Assert.True(reply.Status == 200, reply.Text);
        return (ulong)JsonNode.Parse(reply.Text)!["ModifyIndex"]!;
    }

    // Runs a single server, whose directory and address have the name of its cluster. A new name is a new cluster.
    private async Task<ulong> RunAsync(string engine, string name, Func<ApiServer, Task<ulong>> use)
    {
        await using ManualCluster cluster = new(Path.Combine(_directory.Path, name), static () => new VariableStore());
        cluster.Engine = engine;
        if (!Directory.Exists(Path.Combine(_directory.Path, name)))
        {
            cluster.Init("s1");
        }

        ServerHost[] servers = [await cluster.StartAsync("s1", $"{name}:1")];
        await using ApiServer api = await ApiServer.StartAsync(await servers.StabilizeAsync());
        return await use(api);
    }

    private void Copy(string from, string to)
    {
        string source = Path.Combine(_directory.Path, from);
        foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(_directory.Path, to, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
