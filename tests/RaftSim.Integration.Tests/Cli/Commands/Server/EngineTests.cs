using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a data directory belongs to one engine, and how an engine is selected.</summary>
public sealed class EngineTests : IDisposable
{
    private const string OfDotNext = "belongs to the engine dotnext, not to the built-in one";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_data_directory_decides_the_engine_of_a_server(string engine)
    {
        string[] server = "server --name s1 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --data-dir s1".Split(' ');
        ServerHost.InitCluster(Path.Combine(_directory.Path, "s1"));
        await StartAsync(engine, engine == Engines.Builtin ? server : [.. server, "--engine", engine]);
        await StartAsync(engine, server);
        await StartAsync(Engines.Builtin, [.. server, "--ephemeral"]);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_data_directory_decides_the_engine_of_a_cluster_even_for_an_emptied_server(string engine)
    {
        string[] cluster = ["cluster", "--servers", "2", .. ClusterCommandTests.Timings];
        await StartAsync(engine, engine == Engines.Builtin ? cluster : [.. cluster, "--engine", engine]);
        string emptied = Path.Combine(_directory.Path, "raftsim-data", "s1");
        Directory.Delete(emptied, recursive: true);

        await StartAsync(engine, cluster);

        Assert.Equal(engine, EngineMarker.Read(emptied) ?? Engines.Builtin);
    }

    [Theory]
    [InlineData(Engines.DotNext, "--engine builtin", null, OfDotNext)]
    [InlineData(Engines.DotNext, "--engine builtin", "dotnext", OfDotNext)]
    [InlineData(Engines.DotNext, "", "builtin", OfDotNext)]
    [InlineData(Engines.Builtin, "--engine dotnext", null, "belongs to the built-in engine, not to the engine dotnext")]
    public async Task A_directory_of_the_other_engine_is_rejected(string owner, string option, string? variable, string reason)
    {
        await using (LocalCluster cluster = await TestBed.StartAsync(1, _directory.Path, new LoopbackHub(), engine: owner))
        {
            await cluster.StabilizeAsync();
        }

        string data = Path.Combine(_directory.Path, "s1");
        string before = StoredDirectory.Fingerprint(data);

        string line = await InProcess.FailAsync(
            _directory.Path,
            variable is null ? null : new Dictionary<string, string>(StringComparer.Ordinal) { ["RAFTSIM_ENGINE"] = variable },
            [.. $"server --name s1 --http 127.0.0.1:0 --rpc 127.0.0.1:0 {option}".TrimEnd().Split(' '), "--data-dir", data]);

        Assert.Contains(reason, line, StringComparison.Ordinal);
        Assert.Equal(before, StoredDirectory.Fingerprint(data));
    }

    [Theory]
    [InlineData("--engine raft", "--engine \"raft\": must be builtin or dotnext")]
    [InlineData("--engine dotnext --read-lease", "the engine dotnext does not support read leases")]
    [InlineData("--engine dotnext --election-timeout 299h", "\"299h\": must be at most 298h15m41.823s with the engine dotnext")]
    public async Task A_feature_that_an_engine_lacks_is_rejected(string options, string reason)
    {
        string line = await InProcess.FailAsync(
            _directory.Path, null, ["cluster", "--ephemeral", "--base-port", "0", .. options.Split(' ')]);
        Assert.Contains(reason, line, StringComparison.Ordinal);
    }

    // Runs a command until its banner names the engine.
    private async Task StartAsync(string engine, string[] command)
    {
        await using InProcess run = InProcess.Start(_directory.Path, command);
        Assert.Equal($"Engine: {engine}", await run.Out.WaitForAsync("Engine: "));
        Assert.Equal(0, await run.InterruptAsync());
    }
}
