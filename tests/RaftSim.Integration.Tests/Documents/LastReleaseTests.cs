namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// Tests that a program that follows the last release's user docs still compiles, or that the changelog has its upgrade step.
/// </summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class LastReleaseTests
{
    // Each break since the last release has a line here for each file that it affects.
    private static readonly UpgradeStep[] _steps = [];

    private static readonly ReleaseSamples _samples =
        ReleaseSamples.Read(Path.Combine(SourceTree.Root, "tests", "compat", "last-release.tar.gz"));

    public static TheoryData<string> Samples => [.. _samples.Names];

    [Fact]
    public void The_samples_are_those_of_the_last_release()
    {
        Assert.StartsWith(Golden.Read("tests/compat/last-release").Trim(), _samples.Commit, StringComparison.Ordinal);
        Assert.Contains("README.md", _samples.Names);
        Assert.Contains("examples/seats/Seats.Example.csproj", _samples.Names);
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void A_sample_compiles_after_the_listed_steps(string name) => AssertNone(_samples.After(_steps).ErrorsOf(name));

    [Fact]
    public void Each_listed_step_is_needed_and_in_the_changelog() =>
        AssertNone(ProblemsOf(_steps, _samples, Golden.Read("CHANGELOG.md")));

    [Theory]
    [InlineData("README.md")]
    [InlineData("examples/a/Program.cs")]
    public void Rules_find_each_kind_of_violation(string file)
    {
        const string Code = "_ = new RaftSim.Runtime.Gone();";
        const string Changelog = "## Unreleased\nReplace\n  `Gone`.\n## 1.0.0 (commit 01234567)\nAn earlier step.\n";
        ReleaseSamples samples = new("0123456789", new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["README.md"] = $"```csharp\n{Code}\n```\n",
            ["examples/a/A.csproj"] = "<Project />",
            ["examples/a/Program.cs"] = Code,
        });
        UpgradeStep step = new(file, "Gone", "RaftServerOptions", "Replace `Gone`.");
        string name = Assert.Single(samples.NamesWith(file));

        Assert.StartsWith(file, Assert.Single(samples.ErrorsOf(name)), StringComparison.Ordinal);
        Assert.Empty(samples.After([step]).ErrorsOf(name));
        Assert.Empty(ProblemsOf([step], samples, Changelog));
        Assert.EndsWith("is not needed", ProblemOf(step, step with { Old = "_ =", New = "var x =" }), StringComparison.Ordinal);
        Assert.EndsWith("is not needed", ProblemOf(step with { File = "Misspelled.md" }), StringComparison.Ordinal);
        Assert.EndsWith("in the changelog", ProblemOf(step with { Changelog = "An earlier step." }), StringComparison.Ordinal);
        Assert.EndsWith("in the changelog", ProblemOf(step with { Changelog = "" }), StringComparison.Ordinal);

        string ProblemOf(params UpgradeStep[] steps) => Assert.Single(ProblemsOf(steps, samples, Changelog));
    }

    // Assert.Empty would shorten the lines.
    private static void AssertNone(IEnumerable<string> problems)
    {
        string lines = string.Join('\n', problems);
        Assert.True(lines.Length == 0, lines);
    }

    private static IEnumerable<string> ProblemsOf(UpgradeStep[] steps, ReleaseSamples samples, string changelog)
    {
        string sinceRelease = changelog[..changelog.IndexOf($"commit {samples.Commit[..8]})", StringComparison.Ordinal)];
        string unwrapped = string.Join(' ', sinceRelease.Split('\n', StringSplitOptions.TrimEntries));
        foreach (UpgradeStep step in steps)
        {
            ReleaseSamples without = samples.After(steps.Where(other => other != step));
            if (!without.NamesWith(step.File).SelectMany(without.ErrorsOf).Any())
            {
                yield return $"{step} is not needed";
            }

            if (step.Changelog.Length == 0 || !unwrapped.Contains(step.Changelog, StringComparison.Ordinal))
            {
                yield return $"{step} is not among the new entries in the changelog";
            }
        }
    }
}
