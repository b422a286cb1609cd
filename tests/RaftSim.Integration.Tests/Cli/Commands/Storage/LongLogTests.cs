using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.Cli.StoredFolder;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the tools for a data folder on a log that they do not keep in memory.</summary>
[Deterministic]
public sealed class LongLogTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    // The tools see the entries that have stayed in the log, and none that were replaced, although they keep no entry.
    [Fact]
    public async Task A_long_log_is_not_loaded()
    {
        ConfiguredServer[] servers = [StoredFolder.Server(1), StoredFolder.Server(2)];
        Write(_folder.Path,
        [
            new(1, new ClusterId(7, 8), new HardState(new(3), default), null, Slices(Configuration(1, servers))),
            new(2, null, null, null, Slices([.. Enumerable.Range(2, 600).Select(static index => User((ulong)index, 2))])),
            new(3, null, null, new LogIndex(501), Slices(User(501, 3), User(502, 3))),
        ]);
        using (DataFolder folder = DataFolder.OpenToRead(_folder.Path))
        {
            Assert.Empty(folder.ReadPaged(static _ => { }).State.Entries);
        }

        JsonNode shown = JsonNode.Parse(await RunAsync("inspect", "--json", "--entries=500..600"))!;

        Assert.Equal([2, 3, 3], shown["Entries"]!.AsArray().Select(static entry => (int)entry!["Term"]!));
        Assert.Contains(" 502 entries", await RunAsync("verify"), StringComparison.Ordinal);
        Assert.Contains("Done: entry 503", await RunAsync("recover", "--peers=10.0.0.1:1", "--yes"), StringComparison.Ordinal);
    }

    private async Task<string> RunAsync(params string[] args) =>
        (await InProcess.EndAsync(0, _folder.Path, null, ["storage", .. args, "--data-dir=."])).Out;
}
