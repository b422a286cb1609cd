using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that <c>raftsim storage init</c> finds the server's directory, and says when it has created one.</summary>
[Deterministic]
public sealed class StorageInitTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Only_a_new_directory_is_reported_as_created()
    {
        string[] init = ["storage", "init", "--data-dir", "s1"];

        (string first, _) = await InProcess.EndAsync(0, _directory.Path, null, init);
        (string second, _) = await InProcess.EndAsync(0, _directory.Path, null, init);

        Assert.Contains($"{Data} did not exist, and was created for the user ", first, StringComparison.Ordinal);
        Assert.DoesNotContain("created", second, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("RAFTSIM_DATA_DIR")]
    [InlineData("RaftSim__DataDir")]
    [InlineData("appsettings.json")]
    public async Task The_directory_comes_from_the_settings_of_the_server(string source)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { [source] = "s1" };
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, source), """{"RaftSim":{"DataDir":"s1"}}""");

        await InProcess.EndAsync(0, _directory.Path, terminal => terminal with { Environment = environment }, "storage", "init");

        Assert.Single(Directory.GetFiles(Data, "init-*"));
    }

    [Theory]
    [InlineData("inspect", "RAFTSIM_DATA_DIR \"s1\": is empty: it contains no log")]
    [InlineData("verify", "RAFTSIM_DATA_DIR \"s1\": is empty: it contains no log")]
    [InlineData("verify --data-dir other", "other: does not exist")]
    [InlineData("init --data-dir=", "--data-dir: must be given")]
    public async Task Every_command_reads_the_variable_unless_it_has_the_option(string command, string error)
    {
        Directory.CreateDirectory(Data);
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["RAFTSIM_DATA_DIR"] = "s1" };

        string line = await InProcess.FailAsync(_directory.Path, environment, ["storage", .. command.Split(' ')]);

        Assert.EndsWith(error, line, StringComparison.Ordinal);
    }
}
