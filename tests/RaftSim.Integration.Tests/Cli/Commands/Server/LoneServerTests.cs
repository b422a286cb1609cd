using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim server</c> when it knows no other server.</summary>
public sealed class LoneServerTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = new(StringComparer.Ordinal);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task It_needs_a_request_only_until_it_has_data(string engine)
    {
        string options = $"--data-dir=data --engine={engine}";
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "init", "--data-dir=data");

        Assert.Equal("", await RunAsync(options));
        await RunAsync(options);
    }

    [Theory]
    [InlineData("appsettings.Production.json", """{ "RaftSim": { "Region": "eu" "Peers": "a:1,b:1" } }""", "a file is ignored")]
    [InlineData("appsettings.Production.json", """{ "RaftSim": { "Pers": "a:1,b:1" } }""", "a key is ignored")]
    [InlineData("appsettings.json", """{ "Raft": { "Peers": "a:1,b:1" } }""", "Raft is ignored")]
    [InlineData("appsettings.json", null, "it must be a file named appsettings.json")]
    public async Task It_forms_no_cluster_if_its_settings_file_is_ignored(string file, string? content, string warning)
    {
        string path = Path.Combine(_directory.Path, file);
        if (content is null)
        {
            Directory.CreateDirectory(path);
        }
        else
        {
            await File.WriteAllTextAsync(path, content);
        }

        await using InProcess server = InProcess.StartWith(_directory.Path, _environment, Arguments("--data-dir=data"));

        await server.Out.WaitForAsync("s1 has no data, and has found no cluster");
        Assert.Matches($"^warning: .*{warning}.*\n$", server.Error.Text);
    }

    [Fact]
    public async Task An_ephemeral_server_starts_with_a_warning() =>
        Assert.Contains("starts a new, empty cluster alone", await RunAsync("--ephemeral"), StringComparison.Ordinal);

    [Fact]
    public async Task An_empty_data_directory_is_refused_by_its_source()
    {
        _environment["RAFTSIM_DATA_DIR"] = "";

        string line = await InProcess.FailAsync(_directory.Path, _environment, Arguments("--engine=builtin"));

        Assert.Equal("error: RAFTSIM_DATA_DIR \"\": must name a directory", line);
    }

    private static string[] Arguments(string options) =>
        $"server --name=s1 --http=127.0.0.1:0 --rpc=127.0.0.1:0 {options}".Split(' ');

    // Runs a server until it leads, and returns its warnings.
    private async Task<string> RunAsync(string options)
    {
        await using InProcess server = InProcess.StartWith(_directory.Path, _environment, Arguments(options));
        await server.Out.WaitForAsync("leads in term");
        Assert.Equal(0, await server.InterruptAsync());
        return server.Error.Text;
    }
}
