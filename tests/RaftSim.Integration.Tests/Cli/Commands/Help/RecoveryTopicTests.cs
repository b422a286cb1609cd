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
    private const string SharedSteps = "\n== Shared steps ==\n";
    private const string Rejoin = "-- Let the servers rejoin --.* 1. Move .* keep it.* 2. Check that `--join` .* "
        + "3. Start .* usual settings. Do not initialize";

    private const string Voters = "-- Start the stopped voters --.* is empty.* a recovery has removed";

    public static TheoryData<string, string> Remedies => new()
    {
        { "two-clusters", DataRemedies.ForTwoClusters(new("a:1"), new("b:1")) },
        { "copied-directory", DataRemedies.ForCopies(new("a:1"), new("b:1")) },
        { "replaced-writes", DataRemedies.ForReplacedEntries(new("a:1")) },
        { "replaced-writes", DataRemedies.ForRemovedByRecovery(new("a:1")) },
        { "unusable-data", DataRemedies.ForUnusableData },
        { "save-from-copy", DataRemedies.SaveFromCopy },
        { "poison-command", DataRemedies.ForPendingSkip("SkipCommands=5-00000000") },
        { "hung-command", DataRemedies.ForApplyStall },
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
            string section = SectionOf($"## {heading}");
            string printed = (await PrintAsync(topic)).Split('\n', 2)[1];
            string own = printed.Split(SharedSteps)[0];

            Assert.Equal(PlainText(section), WithoutMarks(own));
            Assert.Equal(StepNumbers(section), StepNumbers(own));
            AssertEach(printed.Split('\n'), static line => Assert.True(line.Length <= 80 || IsCommand(line), line));
        }

        static string[] StepNumbers(string text) => [.. NonEmpty(Step().Matches(text).Select(static step => step.Value))];
    }

    [Theory]
    [InlineData("two-clusters", "Before you start,Start the stopped voters,Save both sides,Find the intact servers,"
        + "Find the longest log,Recover one server,Let the servers rejoin,Read an archive,Restore an archive")]
    [InlineData("copied-directory", "Before you start,Save both sides,Let the servers rejoin")]
    [InlineData("replaced-writes", "Before you start,Let the servers rejoin,Read an archive,Restore an archive")]
    [InlineData("lost-quorum", "Before you start,Start the stopped voters,Count the lost voters,Find the intact servers,"
        + "Find the longest log,Recover one server,Let the servers rejoin,Replace the cluster,Restore an archive")]
    [InlineData("missing-data",
        "Before you start,Find the longest log,Let the servers rejoin,Replace the cluster,Restore an archive")]
    [InlineData("unusable-data", "Before you start,Start the stopped voters,Let the servers rejoin")]
    [InlineData("poison-command", "Before you start")]
    [InlineData("divergence", "Before you start")]
    public async Task A_topic_ends_with_the_shared_steps_that_it_links_to(string topic, string headings)
    {
        IEnumerable<string> steps =
            headings.Split(',').Select(static heading => $"-- {heading} --\n{SectionOf($"### {heading}")}");
        string expected = string.Join('\n', steps.Prepend(SectionOf("## Shared steps")));

        Assert.Equal(PlainText(expected), WithoutMarks((await PrintAsync(topic)).Split(SharedSteps)[1]));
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
    [InlineData("two-clusters", "1. Start the stopped voters .see below. that have their data.* 2. Save both sides.* "
        + "3. .*save-from-copy.* 4. Choose.* To keep both.* 5. .* only if it has permanently lost its quorum.* 6. Stop all "
        + "servers of both sides.* Recover one server.* 7. Stop all servers of the other side.* 8. Let the servers rejoin.* "
        + $"9. .*`Healthy`.*{Voters}.*save -stale.*{Rejoin}")]
    [InlineData("copied-directory", "1. Save both sides.* 2. .*save-from-copy.* 3. Choose .* its leader accepts.* 4. Stop .* "
        + $"5. .* Its own `--name`.* 6. Let the server rejoin.* 7. .*`Healthy`.*save -stale.*{Rejoin}")]
    [InlineData("replaced-writes", "1. Stop .* keep its data directory.* 2. .*save-from-copy.* 3. .*lost-quorum.* "
        + $"4. .*snapshot save.*snapshot restore.* 5. Let the servers rejoin.* 6. .*`Healthy`.*{Rejoin}")]
    [InlineData("hung-command", "1. .* Otherwise do not skip.* 2. .* first hung at a start.* so do not skip.* "
        + "3. Stop all servers.* 4. .*storage inspect.* 5. .*`SkipCommands`.* 6. .*`Healthy`")]
    [InlineData("lost-quorum", "1. Start the stopped voters .see below. that have their data.* 2. .* If there is a leader, you "
        + "need no recovery.* 3. .* Continue only if at least half of the voters .* 4. Stop all .* 5. Find the intact servers.* "
        + "longest log .* among them. Only if no server is intact, replace the cluster.* 6. Recover .* 7. Let the servers "
        + $"rejoin.* 8. .*`Healthy`.*{Voters}.*{Rejoin}.*storage init")]
    [InlineData("missing-data", "Do not run `raftsim storage init` yet.* 1. Stop .* 2. Bring its data back.* 3. .* Only if the "
        + "data of all servers is gone for good, replace the cluster.* 4. .*lost-quorum.* 5. Start .* 6. .*`Healthy`")]
    [InlineData("unusable-data", "1. Start the stopped voters .see below. that have their data.* 2. .* If they have no leader.*"
        + $"lost-quorum.* 3. Let the server rejoin.* 4. .*`Healthy`.*{Voters}.*{Rejoin}")]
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

    private static bool IsCommand(string line) => CommandStart().IsMatch(line);

    private static string SectionOf(string heading) => PageBlock.Read(Page).Split($"\n{heading}\n")[1].Split("\n##")[0];

    private static string PlainText(string markdown) => Unwrap(Markup().Replace(markdown, ""));

    private static string WithoutMarks(string printed) => Unwrap(printed).Replace(" (see below)", "", StringComparison.Ordinal);

    private static string Unwrap(string text) => string.Join(' ', text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));

    private static async Task<string> PrintAsync(params string[] words) =>
        (await InProcess.EndAsync(0, ".", null, ["help", .. words])).Out;

    [GeneratedRegex(@"```(?:sh)?|\*\*|\[|\]\([^)]+\)")]
    private static partial Regex Markup();

    [GeneratedRegex("^ +(?:raftsim|curl|cp|mv) ")]
    private static partial Regex CommandStart();

    [GeneratedRegex(@"^\d+\. ", RegexOptions.Multiline)]
    private static partial Regex Step();

    [GeneratedRegex(" -(?=[a-z])")]
    private static partial Regex SingleDash();
}
