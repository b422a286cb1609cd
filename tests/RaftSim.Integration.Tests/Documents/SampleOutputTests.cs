using System.Reflection;
using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// Compares all sample output in the documents with what the program prints. RAFTSIM_UPDATE_GOLDEN=1 rewrites the lines that
/// differ. tests/README.md has the notation.
/// </summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class SampleOutputTests(ITestOutputHelper log)
{
    // The languages of what a user writes. Every other block is output.
    private static readonly string[] _inputs = ["csharp", "hcl", "ini", "json", "mermaid", "nginx", "scenario", "sh"];

    private readonly List<(string Page, string Old, string New)> _renewals = [];

    private static IEnumerable<PageBlock> Blocks => PageBlock.Pages.SelectMany(PageBlock.Of);

    // No page has output that the other tests of this class would skip.
    [Fact]
    public void Every_block_is_input_or_a_checked_sample() =>
        Assert.Empty(Blocks.Where(static block => !IsInputOrSample(block)).Select(static block => $"{block.Page}:{block.Line}"));

    // The rule above finds output that is not tied to a command or a program.
    [Theory]
    [InlineData("```\nraftsim simulate --seed 1\nseed 1\n```")]
    [InlineData("```\n$ raftsim simulate --seed 1\n```")]
    [InlineData("```text\nseed 1\n```")]
    [InlineData("```console\nseed 1\n```")]
    [InlineData("<!-- cluster: on fire -->\n```console\n$ raftsim server members\n```")]
    public void Output_without_a_source_is_found(string page) => Assert.False(IsInputOrSample(PageBlock.Of("", page)[0]));

    [Fact]
    public async Task Commands_print_their_samples()
    {
        foreach ((PageBlock block, string command, string shown) in Samples(cluster: null))
        {
            Compare(block, $"$ {command}\n", shown, await SampleShell.RunAsync(command, []));
        }

        RequireNoDifference();
    }

    [Fact]
    public async Task A_cluster_answers_as_in_the_samples()
    {
        await using SampleCluster cluster = new();

        // Reads come first, because they expect the settings and the leader of the start.
        foreach ((PageBlock block, string command, string shown) in Samples(SampleCluster.Healthy)
            .OrderBy(static sample => Writes().IsMatch(sample.Command)).Concat(Samples(SampleCluster.Failed)))
        {
            Compare(block, $"$ {command}\n", shown, await cluster.RunAsync(block.Noted("cluster")!, command));
        }

        RequireNoDifference();
    }

    // The C# block before a sample fails with the message shown, once the sample's mistake is put into the page's code.
    [Fact]
    public async Task Mistakes_in_code_fail_as_in_the_samples()
    {
        foreach (PageBlock block in NonEmpty(Blocks.Where(static block => block.Noted("replace") is not null)))
        {
            PageCode code = new(
                block.Page, text => text.Replace(block.Noted("replace")!, block.Noted("with"), StringComparison.Ordinal));
            int last = PageBlock.Of(block.Page).Count(other => other.Language is "csharp" && other.Line < block.Line) - 1;
            Exception failure = await Assert.ThrowsAsync<TargetInvocationException>(() => code.RunAsync(last));
            Compare(block, "```text\n", block.Text, failure.InnerException!.Message);
        }

        RequireNoDifference();
    }

    [Fact]
    public void Excerpts_show_their_files()
    {
        foreach (PageBlock block in NonEmpty(Blocks.Where(static block => block.Noted("file") is not null)))
        {
            Compare(block, "```text\n", block.Text, PageBlock.Read(block.Noted("file")!));
        }

        RequireNoDifference();
    }

    [Theory]
    [InlineData("a\n…\nd", "", "a\nb\nc\nd", true)]
    [InlineData("a\n…\nd", "", "a\nd\ne", false)]
    [InlineData("a … d", "", "a b c d", true)]
    [InlineData("a", "", "a\nb", false)]
    [InlineData("3 events", "", "4 events", false)]
    [InlineData("s1  1.5s  ago", "numbers", "s1   20ms  ago", true)]
    [InlineData("s1 leads", "numbers", "s2 leads", false)]
    [InlineData("127.0.0.1:4647", "numbers", "127.0.0.1:4657", false)]
    [InlineData("a\nb", "", "b\na", false)]
    [InlineData("a\nb", "order", "b\na", true)]
    [InlineData("a\nb", "order", "b\nc\na", false)]
    public void A_sample_matches_only_its_output(string shown, string varies, string output, bool matches) =>
        Assert.Equal(matches, new SampleText(shown, varies).Matches(output));

    [Theory]
    [InlineData("seed 1\n…\ntrace ab", "seed 1\n3 events\ntrace cd", "seed 1\n…\ntrace cd")]
    [InlineData("seed 1", "seed 1\npassed", "seed 1\npassed")]
    public void A_stale_sample_is_renewed(string shown, string output, string renewed) =>
        Assert.Equal(renewed, new SampleText(shown).Renew(output));

    private static bool IsInputOrSample(PageBlock block) => block.Language switch
    {
        "" => block.Text.Split('\n').All(Command().IsMatch),
        "console" => block.Text.StartsWith("$ ", StringComparison.Ordinal)
            && block.Noted("cluster") is null or SampleCluster.Healthy or SampleCluster.Failed,
        "text" => (block.Noted("replace") ?? block.Noted("file")) is not null,
        _ => _inputs.Contains(block.Language),
    };

    private static List<(PageBlock Block, string Command, string Shown)> Samples(string? cluster)
    {
        List<(PageBlock, string, string)> samples =
        [
            .. Blocks.Where(block => block.Language is "console" && block.Noted("cluster") == cluster)
                .SelectMany(static block => ("\n" + block.Text).Split("\n$ ").Skip(1)
                    .Select(static part => part.Split('\n', 2))
                    .Select(part => (block, part[0], part.ElementAtOrDefault(1) ?? ""))),
        ];
        Assert.NotEmpty(samples);
        return samples;
    }

    // The head is the line before the sample, by which it is found again in the page.
    private void Compare(PageBlock block, string head, string shown, string output)
    {
        SampleText sample = new(shown, block.Noted("varies") ?? "");
        if (!sample.Matches(output))
        {
            log.WriteLine($"{block.Page}:{block.Line} shows:\n{head}{shown}\nThe output is:\n{output}\n");
            _renewals.Add((block.Page, (head + shown).TrimEnd('\n'), (head + sample.Renew(output)).TrimEnd('\n')));
        }
    }

    private void RequireNoDifference()
    {
        foreach ((string page, string old, string renewed) in _renewals)
        {
            string text = PageBlock.Read(page);
            Assert.Contains(old + "\n", text, StringComparison.Ordinal);
            Assert.NotEqual(old, renewed, StringComparer.Ordinal);
            Golden.Check(page, text.Replace(old + "\n", renewed + "\n", StringComparison.Ordinal));
        }
    }

    // Matches a line that starts a known program or a script of the repository, or that sets a variable.
    [GeneratedRegex(
        @"^(\(?(apt|cd|curl|dotnet|echo|export|mkdir|mv|openssl|raftsim|sudo) |(\.ci|tests)/|\w+=)",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Command();

    [GeneratedRegex(" -[Xd] ")]
    private static partial Regex Writes();
}
