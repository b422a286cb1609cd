using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the error messages for command lines with a typo.</summary>
[Deterministic]
public sealed class UsageErrorTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("operator rat", "rat", "raft")]
    [InlineData("operator raft lst-peers", "lst-peers", "list-peers")]
    [InlineData("operator raft list-peers -stael", "-stael", "--stale")]
    [InlineData("operator autopilot set-config --min-qourum=3", "--min-qourum=3", "--min-quorum")]
    [InlineData("server member", "member", "members")]
    [InlineData("cluster --data x", "--data", "--data-dir")]
    [InlineData("cluster --port 1", "--port", "--base-port")]
    [InlineData("members", "members", "raftsim server members")]
    [InlineData("simulate seed 1", "seed", "--seed")]
    [InlineData("operator help", "help", "--help")]
    public async Task A_typo_gets_the_closest_match_as_a_suggestion(string command, string word, string meant)
    {
        Assert.Equal(
            $"error: \"{word}\": no such command or option; did you mean \"{meant}\"?",
            await InProcess.FailAsync(_directory.Path, null, command.Split(' ')));
    }

    [Theory]
    [InlineData("xyzzy", "\"xyzzy\": no such command or option; raftsim --help shows the usage")]
    [InlineData("completion tcsh", "\"tcsh\": no such command or option; raftsim completion --help shows the usage")]
    [InlineData("cluster --servers", "--servers: needs a value; raftsim cluster --help shows the usage")]
    [InlineData(
        "operator autopilot get-config -t {{.}}", "\"-t\": templates are not supported; --json prints all the data")]
    public async Task Other_usage_errors_point_to_the_help(string command, string line)
    {
        Assert.Equal($"error: {line}", await InProcess.FailAsync(_directory.Path, null, command.Split(' ')));
    }

    [Theory]
    [InlineData("cluster", "-servers=x")]
    [InlineData("cluster", "-servers", "x")]
    [InlineData("cluster", "--servers=x")]
    public async Task Options_work_with_one_dash_or_two(params string[] command)
    {
        Assert.Equal(
            "error: --servers \"x\": must be a number from 1 to 9", await InProcess.FailAsync(_directory.Path, null, command));
    }

    [Theory]
    [InlineData("operator", "raft ")]
    [InlineData("operator raft", "transfer-leadership ")]
    [InlineData("storage", "verify ")]
    public async Task A_group_of_commands_shows_its_help(string command, string below)
    {
        (string output, string error) = await InProcess.EndAsync(0, _directory.Path, null, command.Split(' '));
        Assert.Contains($"Usage: raftsim {command} COMMAND [options]\n", output, StringComparison.Ordinal);
        Assert.Contains($"\n  {below}", output, StringComparison.Ordinal);
        Assert.Equal("", error);
    }
}
