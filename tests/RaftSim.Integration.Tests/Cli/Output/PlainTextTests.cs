using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that text from users and servers cannot act on a terminal, or pose as a line of the output.</summary>
public sealed class PlainTextTests : IDisposable
{
    private const string Active = "a\e]0;b\a\u009b\u202ec";
    private const string Plain = @"a\u001b]0;b\u0007\u009b\u202ec";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_name_stays_in_its_cell(bool isTerminal)
    {
        await using ScriptedServer server =
            await ScriptedServer.StartAsync(_ => """200 {"Servers":[{"Node":"\u001b[2J\nb","Voter":true}]}""");
        await using FakeScreen screen = new();

        (string output, _) = await InProcess.EndAsync(
            0, _directory.Path, isTerminal ? screen.Connect : null, "operator", "raft", "list-peers", server.Option);

        Assert.Contains(@"\u001b[2J\u000ab ", isTerminal ? screen.Text : output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_error_of_a_server_stays_text()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(_ => $"500 {Active}\nd");

        string line = await InProcess.FailAsync(_directory.Path, null, "server", "members", server.Option);

        Assert.EndsWith($"500 ({Plain} d)", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("server members", "{}")]
    [InlineData("server join s1", "[]")]
    [InlineData("operator raft list-peers", """{"Servers":[null]}""")]
    [InlineData("operator autopilot health", """{"Healthy":true,"Servers":[],"Servers":[]}""")]
    [InlineData("operator autopilot get-config", "1")]
    [InlineData("operator autopilot explain", "{}")]
    [InlineData("operator autopilot explain", "null")]
    [InlineData("operator autopilot explain", "<html>")]
    public async Task An_unexpected_response_is_printed_as_one_line(string command, string response)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(_ => $"200 {response}");

        string line = await InProcess.FailAsync(_directory.Path, null, [.. command.Split(' '), server.Option]);

        Assert.Contains($": {server.Url} did not respond like a RaftSim server: ", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task JSON_keeps_its_meaning()
    {
        await using ScriptedServer server =
            await ScriptedServer.StartAsync(_ => "200 {\r\n\t\"Members\":[],\"Name\":\"\u009b\u202eé\"}");

        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, "server", "members", "-json", server.Option);

        Assert.Contains(@"\u009b\u202eé", output, StringComparison.Ordinal);
        Assert.Equal("\u009b\u202eé", (string?)JsonNode.Parse(output)!["Name"]);
    }

    [Fact]
    public async Task A_display_shows_text()
    {
        // Windows allows no control character below the space in the name of a directory.
        (string directory, string shown) = OperatingSystem.IsWindows() ? ("a\u009b\u202ec", @"a\u009b\u202ec") : (Active, Plain);
        await using FakeScreen screen = new();
        await using InProcess cluster = InProcess.StartWith(
            _directory.Path, screen.Connect, "cluster", "--servers", "1", "--base-port", "0", "--data-dir", directory);

        string text = await screen.WaitForAsync(static text => text.Contains("stop all", StringComparison.Ordinal));

        Assert.Contains(shown, text.Replace("\n", "", StringComparison.Ordinal), StringComparison.Ordinal);
    }
}
