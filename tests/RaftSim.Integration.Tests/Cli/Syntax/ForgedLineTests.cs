using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a text in a server's response starts no line of the output.</summary>
public sealed class ForgedLineTests : IDisposable
{
    private const string Text = @"a\nforged\r\nforged\t\u001b[2J\u0085\u2028\u202e\u200fb";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("var get -out table a", $$$"""
        {"Namespace":"default","Path":"a","CreateIndex":7,"ModifyIndex":7,"Items":{"{{{Text}}}":"{{{Text}}}"}}
        """)]
    [InlineData("operator autopilot explain", $$"""
        {"Time":"2030-01-02T03:04:05Z","StateTime":null,"NextRound":null,"Problem":"{{Text}}","Notes":["{{Text}}"],
        "Servers":[{"ID":"1","Name":"{{Text}}","State":"voter","Healthy":true,"HealthReason":"","StableSince":null,"Outlook":""}],
        "Events":[{"Time":"2030-01-02T03:04:05Z","Kind":"promoted","Text":"{{Text}}"}]}
        """)]
    public async Task Line_ends_and_controls_are_escaped(string command, string body)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync("200 " + body);

        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, [.. command.Split(' '), server.Option]);

        Assert.Contains(@"a\u000aforged", output, StringComparison.Ordinal);
        Assert.DoesNotMatch("\nforged|[\r\t\u001b\u0085\u2028\u202e\u200f]", output);
    }
}
