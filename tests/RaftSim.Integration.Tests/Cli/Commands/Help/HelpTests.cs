using System.CommandLine;
using System.Globalization;
using RaftSim.Cli;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Output;
using RaftSim.Cli.Syntax;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim help</c>, <c>raftsim version</c> and the order of options in help texts.</summary>
[Deterministic]
public sealed class HelpTests
{
    private static readonly RootCommand _root =
        CommandLine.CreateRoot(new Terminal { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." });

    [Theory]
    [InlineData("help", "--help")]
    [InlineData("help cluster", "cluster -h")]
    [InlineData("help operator raft remove-peer", "operator raft remove-peer -help")]
    [InlineData("help acl policy apply", "acl policy apply --help")]
    [InlineData("help operator rolling-restart", "operator rolling-restart -h")]
    [InlineData("version", "--version")]
    [InlineData("version", "-version")]
    [InlineData("version", "-v")]
    public async Task A_command_prints_the_same_as_its_option(string command, string option)
    {
        string output = await PrintAsync(command);
        Assert.NotEmpty(output);
        Assert.Equal(await PrintAsync(option), output);
    }

    [Theory]
    [InlineData("clutser", "\"clutser\": no such command; did you mean \"cluster\"?")]
    [InlineData("members", "\"members\": no such command; did you mean \"raftsim server members\"?")]
    [InlineData("operator xyzzy", "\"xyzzy\": no such command; raftsim operator --help shows the usage")]
    public async Task An_unknown_command_gets_a_suggestion(string words, string line) =>
        Assert.Equal($"error: {line}", await InProcess.FailAsync(".", null, ["help", .. words.Split(' ')]));

    [Theory]
    [InlineData("server", "--name --data-dir --http --rpc --peers --join")]
    [InlineData("cluster", "--servers --base-port --data-dir --tls --ephemeral --engine --acl")]
    [InlineData("simulate", "--seed --seeds --servers --duration --faults --engine --html --shrink")]
    [InlineData("operator raft list-peers", "--stale --address --token")]
    public async Task The_usual_options_come_first(string command, string usual)
    {
        string first = (await PrintAsync($"help {command}")).Split("\n\n")
            .First(static section => section.Contains(":\n  --", StringComparison.Ordinal));
        IEnumerable<string> rows = first.Split('\n').Where(static line => line.StartsWith("  --", StringComparison.Ordinal));
        Assert.Equal(usual, string.Join(' ', rows.Select(static row => row.Split(' ')[2])));
    }

    [Fact]
    public void Help_names_every_option_and_few_come_first()
    {
        GroupedHelp help = new(new Terminal { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." });
        AssertEach(Below(_root), command =>
        {
            using StringWriter text = new(CultureInfo.InvariantCulture);
            help.Print(text, command);
            string[] words = text.ToString().Split(' ', ',', '\r', '\n');
            AssertEachIfAny(
                command.Options.Where(static option => !option.Hidden), option => Assert.Contains(option.Name, words));
            Assert.True(HelpOptions.Of(command).Common.Count <= 12, $"{ParseErrors.PathOf(command)} needs examples");
        });
    }

    [Fact]
    public async Task Connection_options_have_their_own_topic()
    {
        Assert.Contains("see raftsim help connection", await PrintAsync("help server members"), StringComparison.Ordinal);
        Assert.Contains("NOMAD_CACERT", await PrintAsync($"help {HelpCommand.ConnectionTopic}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("raftsim help op", "operator\n")]
    [InlineData("raftsim help con", "connection\n")]
    [InlineData("raftsim help storage ", "init\ninspect\nrecover\nverify\n")]
    [InlineData("raftsim help operator raft rem", "remove-peer\n")]
    public async Task Commands_are_completed_after_help(string line, string words) =>
        Assert.Equal(words, (await InProcess.EndAsync(0, ".", null, "[suggest]", line)).Out);

    private static async Task<string> PrintAsync(string command) =>
        (await InProcess.EndAsync(0, ".", null, command.Split(' '))).Out;

    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.SelectMany(static sub => Below(sub).Prepend(sub));
}
