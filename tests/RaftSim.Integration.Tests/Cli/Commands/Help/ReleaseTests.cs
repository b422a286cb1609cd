using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests how the program names itself, and where it starts.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ReleaseTests : IDisposable
{
    private static readonly string _version = typeof(CommandLine).Assembly.GetName().Version!.ToString(3);

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_version_names_the_commit_and_the_runtime()
    {
        bool isClone = Path.Exists(Path.Combine(AppContext.BaseDirectory, "../../../../../.git"));
        string runtime = Regex.Escape($".NET {Environment.Version.ToString(3)}");

        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, "--version");

        Assert.Matches($@"^{_version}(\+[0-9a-f]{{40,}}){(isClone ? "" : "?")}\n{runtime}\S*\n$", output);
    }

    // Servers report the version of their package, by which autopilot recognizes an upgrade.
    [Fact]
    public void Servers_report_the_version_of_the_package() => Assert.Equal(_version, new RaftServerOptions().Version);

    [Fact]
    public async Task A_newer_runtime_is_accepted()
    {
        string settings = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "raftsim.runtimeconfig.json"));
        Assert.Equal("Major", (string?)JsonNode.Parse(settings)!["runtimeOptions"]!["rollForward"]);
    }

    // A copy of the program, as in a container, has no sources to run: it names itself in the command that replays a run.
    [Fact]
    public async Task A_copy_replays_with_its_own_name()
    {
        foreach (string file in Directory.GetFiles(AppContext.BaseDirectory))
        {
            File.Copy(file, Path.Combine(_directory.Path, Path.GetFileName(file)));
        }

        await using ChildServer copy = ChildServer.Start(
            Path.Combine(_directory.Path, "raftsim.dll"), _directory.Path, null, ["simulate", "--seed", "1", "--duration", "1s"]);

        Assert.StartsWith(
            "replay: raftsim simulate --seed 1 ", await copy.Out.WaitForAsync("replay: "), StringComparison.Ordinal);
    }
}
