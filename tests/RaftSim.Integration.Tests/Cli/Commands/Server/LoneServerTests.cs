using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests when <c>raftsim server</c> starts without knowing another server.</summary>
public sealed class LoneServerTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = new(StringComparer.Ordinal);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task It_needs_the_setting_only_until_it_has_data(string engine)
    {
        string options = $"--data-dir=data --engine={engine}";

        string line = await InProcess.FailAsync(_directory.Path, _environment, Arguments(options));

        Assert.StartsWith($"error: s1 has no data in {Path.Combine(_directory.Path, "data")}", line, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
        Assert.Equal("", await RunAsync($"{options} --single-server"));
        await RunAsync(options);
    }

    [Theory]
    [InlineData("appsettings.Production.json", """{ "RaftSim": { "Region": "eu" "Peers": "a:1,b:1" } }""", "a file is ignored")]
    [InlineData("appsettings.Production.json", """{ "RaftSim": { "Pers": "a:1,b:1" } }""", "a key is ignored")]
    [InlineData("appsettings.json", """{ "Raft": { "Peers": "a:1,b:1" } }""", "Raft is ignored")]
    [InlineData("appsettings.json", null, "it must be a file named appsettings.json")]
    public async Task The_refusal_follows_the_warning_about_an_ignored_file(string file, string? content, string warning)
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

        (_, string error) = await InProcess.EndAsync(1, _directory.Path, null, Arguments("--data-dir=data"));

        Assert.Matches($"^warning: .*{warning}.*\nerror: s1 has no data .*\n$", error);
    }

    [Fact]
    public async Task An_ephemeral_server_starts_with_a_warning()
    {
        Assert.Contains("starts a new, empty cluster alone", await RunAsync("--ephemeral"), StringComparison.Ordinal);

        _environment["RAFTSIM_SINGLE_SERVER"] = "true";
        Assert.Equal("", await RunAsync("--ephemeral"));
    }

    [Fact]
    public async Task A_single_server_cannot_join()
    {
        string line = await InProcess.FailAsync(
            _directory.Path, _environment, Arguments("--data-dir=data --single-server --join=none"));

        Assert.StartsWith("error: --single-server \"true\": must not be set for a server", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_empty_data_directory_is_refused_by_its_source()
    {
        _environment["RAFTSIM_DATA_DIR"] = "";

        string line = await InProcess.FailAsync(_directory.Path, _environment, Arguments("--single-server"));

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
