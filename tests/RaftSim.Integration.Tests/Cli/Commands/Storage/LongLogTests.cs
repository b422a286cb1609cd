using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.Cli.StoredDirectory;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the tools for a data directory on a log that they do not keep in memory.</summary>
[Deterministic]
public sealed class LongLogTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // The tools see the entries that have stayed in the log, and none that were replaced, although they keep no entry.
    [Fact]
    public async Task A_long_log_is_not_loaded()
    {
        ConfiguredServer[] servers = [StoredDirectory.Server(1), StoredDirectory.Server(2)];
        Write(_directory.Path,
        [
            new(1, new ClusterId(7, 8), new HardState(new(3), default), null, Slices(Configuration(1, servers))),
            new(2, null, null, null, Slices([.. Enumerable.Range(2, 600).Select(static index => User((ulong)index, 2))])),
            new(3, null, null, new LogIndex(501), Slices(User(501, 3), User(502, 3))),
        ]);
        using (DataFolder directory = DataFolder.OpenToRead(_directory.Path))
        {
            Assert.Empty(directory.ReadPaged(static _ => { }).State.Entries);
        }

        JsonNode shown = JsonNode.Parse(await RunAsync("inspect", "--json", "--entries=500..600"))!;

        Assert.Equal([2, 3, 3], shown["Entries"]!.AsArray().Select(static entry => (int)entry!["Term"]!));
        Assert.Contains(" 502 entries", await RunAsync("verify"), StringComparison.Ordinal);
        Assert.Contains("Done: entry 504", await RunAsync("recover", "--peers=10.0.0.1:1", "--yes"), StringComparison.Ordinal);
    }

    private async Task<string> RunAsync(params string[] args) =>
        (await InProcess.EndAsync(0, _directory.Path, null, ["storage", .. args, "--data-dir=."])).Out;
}
