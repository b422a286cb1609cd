using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a server stops when a restart would no longer find what it writes.</summary>
public sealed class LostFilesTests : IDisposable
{
    private const string Lost = "has stopped, because its data directory no longer has its files";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // Windows neither deletes nor renames the directory of an open lock file.
    [TheoryOn(Systems.Unix)]
    [ClassData(typeof(Engines))]
    public async Task An_idle_server_stops_however_its_files_are_lost(string engine)
    {
        Dictionary<string, Action<string>> losses = new(StringComparer.Ordinal)
        {
            ["deleted"] = static data => Directory.Delete(data, recursive: true),
            ["emptied"] = static data => Array.ForEach(Files(data, "*"), File.Delete),
            ["no-log"] = static data => Array.ForEach(Files(data, "*.seg"), File.Delete),
            ["no-first-segment"] = static data => File.Delete(Path.Combine(data, EngineMarker.FileName)),
            ["renamed"] = static data => Directory.Move(data, data + ".old"),
            ["parent-renamed"] = static data => Directory.Move(Path.GetDirectoryName(data)!, Path.GetDirectoryName(data) + "2"),
            ["replaced"] = static data => Array.ForEach(Files(data, "*.seg"), static file =>
            {
                File.Copy(file, file + ".copy");
                File.Move(file + ".copy", file, overwrite: true);
            }),
        };

        await Task.WhenAll(losses.Select(async loss =>
        {
            string data = Path.Combine(_directory.Path, loss.Key, "s1");
            await using LocalCluster cluster = await StartAsync(1, Path.GetDirectoryName(data)!, engine);
            await TestBed.AddAsync(cluster.Servers[0], 1);

            loss.Value(data);

            Assert.StartsWith($"s1 {Lost}: {data}", await FailureAsync(cluster.Servers[0]), StringComparison.Ordinal);
        }));
    }

    [TheoryOn(Systems.Unix)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.DotNext, false)]
    public async Task The_others_go_on_and_the_server_returns_with_an_empty_directory(string engine, bool isLeader)
    {
        await using LocalCluster cluster = await StartAsync(3, _directory.Path, engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer victim = isLeader ? leader : others[0];

        Directory.Delete(Path.Combine(_directory.Path, victim.Name), recursive: true);

        Assert.StartsWith($"{victim.Name} {Lost}", await FailureAsync(victim), StringComparison.Ordinal);
        await TestBed.AddAsync(others[1], 1);
        await victim.StartAsync().DefaultTimeout();
        await cluster.StabilizeAsync();
    }

    [TheoryOn(Systems.Unix)]
    [InlineData(Engines.Builtin, 1)]
    [InlineData(Engines.Builtin, 3)]
    [InlineData(Engines.DotNext, 1)]
    [InlineData(Engines.DotNext, 3)]
    public async Task No_write_is_acknowledged_after_all_directories_are_gone(string engine, int servers)
    {
        string parent = Path.Combine(_directory.Path, "cluster");
        await using LocalCluster cluster = await StartAsync(servers, parent, engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();

        Directory.Move(parent, parent + ".old");

        Assert.IsType<ErrorReply>(await leader.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
    }

    // A link to itself fails with ELOOP, which stands for any error that does not prove the file to be gone.
    [FactOn(Systems.Unix)]
    public void Neither_a_symbolic_link_nor_an_IO_error_is_a_loss()
    {
        string file = Path.Combine(_directory.Path, "file");
        using FileStream open = new(file, FileMode.CreateNew, FileAccess.Write, FileShare.ReadWrite);
        FileIdentity identity = new(file, open.SafeFileHandle);
        File.Move(file, file + ".moved");
        Assert.True(identity.IsLost());

        File.CreateSymbolicLink(file, file + ".moved");
        Assert.False(identity.IsLost());

        File.Delete(file);
        File.CreateSymbolicLink(file, file);
        Assert.False(identity.IsLost());
    }

    private static string[] Files(string directory, string pattern) =>
        Directory.GetFiles(directory, pattern, SearchOption.AllDirectories);

    private static Task<LocalCluster> StartAsync(int servers, string directory, string engine) => TestBed.StartAsync(
        servers, directory, stateMachine: static _ => new SumMachine(),
        configure: static options => options.SegmentBytes = 1 << 20, engine: engine);

    private static async Task<string> FailureAsync(LocalServer server) =>
        (await Assert.ThrowsAsync<ServerFailedException>(() => server.Host!.Completion.DefaultTimeout())).Message;
}
