using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using RaftSim.Cli;
using RaftSim.Cli.Commands;
using RaftSim.Integration.Tests.Documents;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the help topics for emergencies, and the messages that point to them.</summary>
[Deterministic]
public sealed partial class RecoveryTopicTests
{
    private const string Page = "docs/guides/RECOVERY.md";
    private const string Rejoin = "`--join` .* `--peers` .* also set `--rpc` .`Bind`. and `--advertise` .`Address`.. WebSockets";

    public static TheoryData<string, string> Remedies => new()
    {
        { "two-clusters", DataRemedies.ForTwoClusters(new("a:1"), new("b:1")) },
        { "copied-directory", DataRemedies.ForCopies(new("a:1"), new("b:1")) },
        { "replaced-writes", DataRemedies.ForReplacedEntries(new("a:1")) },
        { "unusable-data", DataRemedies.ForUnusableData },
        { "save-from-copy", DataRemedies.SaveFromCopy },
        { "poison-command", DataRemedies.ForPendingSkip("SkipCommands=5-00000000") },
        { "divergence", DataRemedies.ForDivergence },
    };

    [Theory]
    [MemberData(nameof(Remedies))]
    public void A_remedy_names_its_topic_and_section_and_no_step_that_can_lose_data(string topic, string remedy)
    {
        string anchor = HeadingOf(topic).Replace(' ', '-');
        Assert.EndsWith($"{Page}#{anchor}, or run: raftsim help {topic}", remedy, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotMatch(@"\b[Mm]ove\b|\b[Rr]ecover\b|--join", remedy);
    }

    [Fact]
    public async Task A_topic_has_every_word_and_step_of_its_section()
    {
        foreach ((string topic, string heading) in NonEmpty(RecoveryTopics.All))
        {
            string section = PageBlock.Read(Page).Split($"## {heading}\n")[1].Split("\n## ")[0];
            string printed = (await PrintAsync(topic)).Split('\n', 2)[1];

            Assert.Equal(Unwrap(Markup().Replace(section, "")), Unwrap(printed));
            Assert.Equal(StepNumbers(section), StepNumbers(printed));
            AssertEach(printed.Split('\n'), static line => Assert.True(line.Length <= 80 || IsCommand(line), line));
        }

        static string[] StepNumbers(string text) => [.. NonEmpty(Step().Matches(text).Select(static step => step.Value))];
    }

    [Fact]
    public async Task The_commands_of_the_topics_are_valid()
    {
        Terminal terminal = new() { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." };
        foreach ((string topic, _) in NonEmpty(RecoveryTopics.All))
        {
            IEnumerable<string[]> commands = (await PrintAsync(topic)).Split('\n').Where(IsCommand)
                .Select(static line => Unwrap(SingleDash().Replace(line, " --")).Split(' '))
                .Where(static words => words[0] is "raftsim");
            AssertEach(commands, words =>
            {
                // The parser takes an unknown option for an argument.
                ParseResult parsed = CommandLine.CreateRoot(terminal).Parse(words[1..]);
                Assert.Empty(parsed.Errors);
                Assert.DoesNotContain(parsed.Tokens, static token => token is { Type: TokenType.Argument, Value: ['-', ..] });
            });
        }
    }

    // StatusReasonTests and DataRemediesTests take these steps on running servers.
    [Theory]
    [InlineData("two-clusters", "1. Start the stopped voters that have their data.* a recovery has removed.* 2. .*save -stale.* "
        + "3. .*save-from-copy.* 4. Choose.* To keep both.* 5. Only if .* permanently lost its quorum.* 6. Stop all servers of "
        + $"the other side.* 7. Move .* keep them.* 8. .*{Rejoin}.* 9. .*`Healthy`")]
    [InlineData("copied-directory", "1. .*save -stale.* 2. .*save-from-copy.* 3. Choose .* its leader accepts.* 4. Stop .* "
        + $"5. Move .* keep it.* 6. .* its own `--name`.*{Rejoin}.* 7. .*`Healthy`")]
    [InlineData("replaced-writes", "1. Stop .* keep its data directory.* 2. .*save-from-copy.* 4. Only if the others have no "
        + $"leader .* Save .* 5. .* Recover it with only its own .* 6. Move .* keep it.* 7. .*{Rejoin}.* 8. .*`Healthy`")]
    [InlineData("unusable-data", "1. Start the stopped voters that have their data.* a recovery has removed.* 3. If the other "
        + $"servers have a leader, move .*{Rejoin}.* 4. Only if at least half of the voters .* intact server with the longest "
        + "log.* 5. Recover .* 6. Only if no server is intact, restore a backup.* 7. .*`Healthy`")]
    [InlineData("save-from-copy", "1. Stop .* cp -a .* 2. .*recover --data-dir COPY.* 3. Start the copy at that unused address, "
        + "without `--peers` and `--join`.* your own program.* 4. .*snapshot save.* 5. Stop the copy.*snapshot inspect")]
    public async Task The_steps_that_lose_nothing_come_first_and_a_check_comes_last(string topic, string steps) =>
        Assert.Matches(steps, Unwrap(await PrintAsync(topic)));

    [Fact]
    public async Task The_help_of_a_recovery_says_which_voters_to_start() =>
        Assert.Contains(DataRemedies.StoppedVoters, Unwrap(await PrintAsync("storage", "recover")), StringComparison.Ordinal);

    [Fact]
    public async Task The_help_command_lists_and_completes_the_topics()
    {
        string help = await PrintAsync("help");
        string completions = (await InProcess.EndAsync(0, ".", null, "[suggest]", "raftsim help ")).Out;
        AssertEach(RecoveryTopics.All, topic =>
        {
            Assert.Contains($"raftsim help {topic.Name}\n", help, StringComparison.Ordinal);
            Assert.Contains(topic.Name, completions.Split('\n'));
        });
    }

    private static string HeadingOf(string topic) => RecoveryTopics.All.Single(one => one.Name == topic).Heading;

    private static bool IsCommand(string line) => line.StartsWith("     ", StringComparison.Ordinal);

    private static string Unwrap(string text) => string.Join(' ', text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));

    private static async Task<string> PrintAsync(params string[] words) =>
        (await InProcess.EndAsync(0, ".", null, ["help", .. words])).Out;

    [GeneratedRegex(@"```(?:sh)?|\*\*|\[|\]\(#[a-z-]+\)")]
    private static partial Regex Markup();

    [GeneratedRegex(@"^\d+\. ", RegexOptions.Multiline)]
    private static partial Regex Step();

    [GeneratedRegex(" -(?=[a-z])")]
    private static partial Regex SingleDash();
}
