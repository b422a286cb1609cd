using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim operator snapshot</c> with the calls of backup scripts for Nomad.</summary>
public sealed class SnapshotCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_state_is_saved_inspected_and_restored()
    {
        FakeOperator cluster = new();
        await using WebApplication api = await TestWeb.ServeAsync(cluster);
        string address = api.Urls.Single();
        Assert.Equal("State file written to a.snap\n", await RunAsync("save", "a.snap", "-address", address));
        Assert.Equal(["a.snap"], Directory.EnumerateFiles(_directory.Path).Select(Path.GetFileName));

        string[] lines = (await RunAsync("inspect", "a.snap")).Split('\n');
        Assert.Matches("^Created +20..-..-..T..:..:..Z$", lines[0]);
        Assert.Matches("^ID +2-46-[0-9]+$", lines[1]);
        Assert.Matches("^Size +1KB$", lines[2]);
        Assert.Equal(
            [
                "Index         46", "Term          2", "Version       1", "StateMachine  SumMachine", "",
                "Type          Count  Size",
            ],
            lines[3..9]);
        Assert.Equal("StateMachine  1      1000B", lines[10]);
        Assert.StartsWith("{\n    \"Meta\": {\n        \"Version\": 1,\n        \"ID\": \"2-46-",
            await RunAsync("inspect", "-json", "a.snap"), StringComparison.Ordinal);

        Assert.Equal("Snapshot Restored\n", await RunAsync("restore", "a.snap", "--address", address));
        Assert.Contains(cluster.Requests, request => request is RestoreSnapshotRequest { Step.Verb: RestoreVerb.Commit });
    }

    [Fact]
    public async Task The_default_file_name_is_the_same_as_in_Nomad()
    {
        FakeOperator cluster = new() { HasLeader = false };
        await using WebApplication api = await TestWeb.ServeAsync(cluster);
        Assert.Matches(
            "^State file written to nomad-state-20[0-9]{5,6}-[0-9]+[.]snap\n$",
            await RunAsync("save", "-stale", "-address", api.Urls.Single()));
    }

    [Fact]
    public async Task A_failed_save_changes_no_file()
    {
        FakeOperator cluster = new() { HasLeader = false };
        await using WebApplication api = await TestWeb.ServeAsync(cluster);
        string file = Path.Combine(_directory.Path, "a.snap");
        Assert.Equal(
            "Failed to get snapshot file: Unexpected response code: 500 (No cluster leader)",
            await FailAsync("save", "a.snap", "-address", api.Urls.Single()));
        Assert.Empty(Directory.EnumerateFiles(_directory.Path));
        await File.WriteAllTextAsync(file, "mine");
        Assert.Equal(
            "Destination file already exists: \"a.snap\"", await FailAsync("save", "a.snap", "-address", api.Urls.Single()));
        Assert.Equal("mine", await File.ReadAllTextAsync(file));
        Assert.StartsWith("Error inspecting snapshot: ", await FailAsync("inspect", "a.snap"), StringComparison.Ordinal);
        Assert.StartsWith(
            "Failed to get restore snapshot: Unexpected response code: 500 (failed to restore from snapshot: ",
            await FailAsync("restore", "a.snap", "-address", api.Urls.Single()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("save a b", "This command takes either no arguments or one: <filename>")]
    [InlineData("restore", "This command takes one argument: <filename>")]
    [InlineData("inspect a b", "This command takes one argument: <filename>")]
    public async Task Wrong_arguments_are_one_line(string command, string line) =>
        Assert.Equal(line, await FailAsync(command.Split(' ')));

    private async Task<string> RunAsync(params string[] command) =>
        (await InProcess.EndAsync(0, _directory.Path, null, ["operator", "snapshot", .. command])).Out;

    private Task<string> FailAsync(params string[] command) =>
        InProcess.FailAsync(_directory.Path, null, ["operator", "snapshot", .. command]);
}
