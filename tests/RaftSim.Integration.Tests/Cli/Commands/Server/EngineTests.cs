using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a data folder belongs to one engine, and how an engine is selected.</summary>
public sealed class EngineTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("server --engine builtin --name s1 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --data-dir")]
    public async Task A_folder_of_dotnext_is_rejected_by_everything_else(string command)
    {
        string data = await MakeAsync(Engines.DotNext);
        string before = StoredFolder.Fingerprint(data);

        string line = await InProcess.FailAsync(_folder.Path, null, [.. command.Split(' '), data]);

        Assert.Contains("belongs to the engine dotnext, not to the built-in one", line, StringComparison.Ordinal);
        Assert.Equal(before, StoredFolder.Fingerprint(data));
    }

    // The same holds for a folder of the built-in engine.
    [Fact]
    public async Task A_folder_of_the_built_in_engine_is_rejected_by_dotnext()
    {
        string data = await MakeAsync(Engines.Builtin);
        string before = StoredFolder.Fingerprint(data);

        string line = await InProcess.FailAsync(
            _folder.Path, null, "server", "--engine", "dotnext", "--name", "s1", "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0",
            "--data-dir", data);

        Assert.Contains("belongs to the built-in engine, not to the engine dotnext", line, StringComparison.Ordinal);
        Assert.Equal(before, StoredFolder.Fingerprint(data));
    }

    [Theory]
    [InlineData("--engine raft", "--engine \"raft\": must be builtin or dotnext")]
    [InlineData("--engine dotnext --read-lease", "the engine dotnext does not support read leases")]
    public async Task A_feature_that_an_engine_lacks_is_rejected(string options, string reason)
    {
        string line = await InProcess.FailAsync(
            _folder.Path, null, ["cluster", "--ephemeral", "--base-port", "0", .. options.Split(' ')]);
        Assert.Contains(reason, line, StringComparison.Ordinal);
    }

    // Returns the folder of a stopped server, which was the only one in its cluster.
    private async Task<string> MakeAsync(string engine)
    {
        await using LocalCluster cluster = await Quick.StartAsync(1, _folder.Path, new LoopbackHub(), engine: engine);
        await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        return Path.Combine(_folder.Path, cluster.Servers[0].Name);
    }
}
