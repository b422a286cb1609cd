using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Cli.Commands;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim storage inspect --content</c>, and the error that suggests it.</summary>
public sealed partial class CommandContentTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // After a restore from another cluster, the state machine sees indexes that are not those of the log.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_error_for_a_failed_command_names_the_call_that_shows_it(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1, directory: Path.Combine(_directory.Path, "my data"),
            stateMachine: _ => new SumMachine(failsAt: 200) { RunsOutOfMemory = true }, engine: engine);
        LocalServer server = cluster.Servers[0];
        await RestoreFromAnotherClusterAsync(server);
        LogIndex seen = (await TestBed.ReplyAsync<CommandReply>(server, SumMachine.Add(1))).Index;
        ProposeRequest failing = SumMachine.Add(200);

        await server.RequestAsync(failing).DefaultTimeout();

        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => cluster.Completion.DefaultTimeout());
        Match call = Suggestion().Match(failure.Message);
        Assert.True(call.Success, failure.Message);
        string index = call.Groups["index"].Value;
        Assert.NotEqual(seen.Next.ToString(), index);
        Assert.EndsWith(
            $"\n  {index} base64: {Convert.ToBase64String(failing.Payload.Span)}\n",
            await InspectAsync(call.Groups["directory"].Value, $"{index}..{index}", "--content"),
            StringComparison.Ordinal);
        JsonNode shown = JsonNode.Parse(await InspectAsync(call.Groups["directory"].Value, $"{index}..{index}", "--json"))!;
        Assert.EndsWith($"SkipCommands={shown["Entries"]![0]!["SkipCommands"]}", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Commands_are_shown_only_on_request_and_as_plain_text(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1, directory: _directory.Path, stateMachine: _ => new VersionedMachine(1), engine: engine);
        await using (ClientSession session = await TestBed.OpenSessionAsync(cluster.Servers[0]))
        {
            await session.ApplyAsync("grün\n\u001b[2J"u8.ToArray()).DefaultTimeout();
        }

        await TestBed.ReplyAsync<CommandReply>(cluster.Servers[0], new ProposeRequest(new byte[] { 0xff, 0 }));
        await cluster.Servers[0].StopAsync().DefaultTimeout();
        string data = Path.Combine(_directory.Path, "s1");

        Assert.Matches(
            @"\nContent of user commands\n  \d+ text: grün\\u000a\\u001b\[2J\n  \d+ base64: /wA=\n$",
            await InspectAsync(data, "1..99", "--content"));
        JsonArray entries = JsonNode.Parse(await InspectAsync(data, "1..99", "--content", "--json"))!["Entries"]!.AsArray();
        Assert.Equal(["grün\n\u001b[2J"], entries.Select(static entry => (string?)entry!["Text"]).OfType<string>());
        Assert.Equal(["/wA="], entries.Select(static entry => (string?)entry!["Base64"]).OfType<string>());
        Assert.DoesNotMatch("grün|/wA=", await InspectAsync(data, "1..99") + await InspectAsync(data, "1..99", "--json"));
    }

    [Fact]
    public void A_shortened_command_is_shown_as_it_was_sent()
    {
        UserCommand command = new("""{"A":1}"""u8.ToArray())
        {
            Id = new(new("s1"), 1, 1), Time = default, RemovedParts = (byte[])[6, 6, .. ",\"B\":0"u8],
        };
        LogEntry entry = new() { Kind = EntryKind.Command, Payload = WireCodec.EncodeCommand(command) };

        Assert.Equal(new(IsText: true, """{"A":1,"B":0}"""), CommandContent.Of(entry));
    }

    [Fact]
    public async Task Content_needs_entries() => Assert.Equal(
        "error: --content: needs --entries, such as --entries 12..12",
        await InProcess.FailAsync(_directory.Path, null, "storage", "inspect", "--data-dir", ".", "--content"));

    [GeneratedRegex("""raftsim storage inspect --data-dir "(?<directory>.*)" --entries (?<index>\d+)\.\.\k<index> --content;""")]
    private static partial Regex Suggestion();

    private static async Task RestoreFromAnotherClusterAsync(IOperator target)
    {
        await using ServerHost source = await TestBed.StartSingleAsync(new SumMachine());
        await TestBed.AddAsync(source, 30);
        await using MemoryStream archive = new();
        await using MemoryStream state = new();
        Assert.Null(await ArchiveSave.SaveAsync(source, false, archive, DateTimeOffset.UnixEpoch, default));
        archive.Position = 0;
        ArchiveMeta meta = await ArchiveFormat.ReadAsync(archive, state, default);
        await TestBed.ReplyAsync<CommandReply>(target, SumMachine.Add(1));
        Assert.IsType<CommandReply>(await ArchiveRestore.RestoreAsync(target, meta, state, default));
    }

    private async Task<string> InspectAsync(string data, string entries, params string[] options) => (await InProcess.EndAsync(
        0, _directory.Path, null, ["storage", "inspect", "--data-dir", data, "--entries", entries, .. options])).Out;
}
