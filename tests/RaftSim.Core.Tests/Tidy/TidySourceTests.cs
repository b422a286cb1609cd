namespace RaftSim.Core.Tests.Tidy;

/// <summary>
/// The sources follow the house rules that text can be checked for. The rules are in <see cref="SourceRules"/>.
/// </summary>
public sealed class TidySourceTests
{
    // These files contain the forbidden text in their rules and samples.
    private const string Rules = "tests/RaftSim.Core.Tests/Tidy/";

    // Go parses the fraction of a duration as a double, and so must this file. TidySignatureTests lists the members.
    private const string DurationText = "src/RaftSim.Core/Common/Time/DurationText.cs";

    private const string RuntimeInternals = "src/RaftSim.Simulation/Hardware/Threading/RuntimeInternals.cs";

    // The runtime knows this attribute by its full name.
    private const string AccessAttribute = "src/RaftSim.Simulation.DotNext/Rewriting/IgnoresAccessChecksToAttribute.cs";

    private static readonly string[] _everything = ["src", "tests", "benchmarks"];
    private static readonly string[] _simulation =
        ["src/RaftSim.Simulation", "src/RaftSim.Simulation.DotNext", "src/RaftSim.Verification", "src/RaftSim.WhatIf"];

    // These files play a user's code in a simulated process, where a delay is virtual or refused, and Random.Shared is seeded.
    private static readonly string[] _userCode =
    [
        "tests/RaftSim.Simulation.Tests/Services/EscapeTests.cs", "tests/RaftSim.Simulation.Tests/Services/FlawedOutbox.cs",
        "tests/RaftSim.Simulation.Tests/Services/ServiceLifetimeTests.cs",
    ];

    // Lines are short enough for a review with two versions side by side.
    [Fact]
    public void No_line_is_too_long() => AssertRule(SourceRules.LongLines, _everything);

    [Fact]
    public void The_sources_have_no_todo_markers() => AssertRule(SourceRules.TodoMarkers, "src", "benchmarks");

    [Fact]
    public void No_test_sleeps_or_is_skipped() => AssertRule(SourceRules.Sleeps, SourceTree.Files("tests").Except(_userCode));

    // Use AssertEach, or AssertEachIfAny where the sequence may be empty.
    [Fact]
    public void No_assertion_passes_vacuously() => AssertRule(
        SourceRules.VacuousAssertions,
        SourceTree.Files("tests").Where(file => file != "tests/RaftSim.TestUtilities/SequenceAssertions.cs"));

    [Fact]
    public void All_randomness_is_seeded() => AssertRule(SourceRules.Unseeded, SourceTree.Files(_everything).Except(_userCode));

    [Fact]
    public void Core_and_Simulation_use_no_floating_point() => AssertRule(
        SourceRules.FloatingPoint,
        SourceTree.Files(["src/RaftSim.Core", .. _simulation]).Where(file => file != DurationText));

    // Rewording an event or an error affects neither a checker nor the states that a campaign counts.
    [Fact]
    public void The_simulator_reads_codes_and_no_texts() => AssertRule(
        SourceRules.ReadTexts,
        "src/RaftSim.Simulation/Checkers", "src/RaftSim.Simulation/Faults", "src/RaftSim.Simulation.DotNext/Checkers");

    // Every random decision has a named key, so that DrawKeyTests finds keys that are used twice.
    [Fact]
    public void Every_random_decision_has_a_named_key() => AssertRule(SourceRules.UnnamedKeys, _simulation);

    // A new version of .NET can then break only one file, whose self-test says so.
    [Fact]
    public void One_file_of_the_simulator_uses_private_members_of_dotnet() => Assert.Equal(
        [RuntimeInternals],
        SourceTree.Files(_simulation).Where(file => SourceRules.PrivateMemberUses(file, SourceTree.Lines(file)).Any()));

    // LayeringRules keeps the simulator out of the libraries for servers. The command has both.
    [Fact]
    public void Only_a_simulation_reaches_those_members() => Assert.Equal(
        ["src/RaftSim.Cli/Commands/Simulate/SimulatedEngines.cs"],
        SourceTree.Files("src").Except([.. SimulatedThreading.Files, .. SourceTree.Files("src/RaftSim.Simulation.DotNext")])
            .Where(file => TypeNames.UsedIn(SourceTree.Lines(file)).Contains(nameof(RuntimeInternals))));

    [Fact]
    public void Nothing_names_the_machine_it_was_written_on()
    {
        AssertRule(SourceRules.MachinePaths, _everything);
        AssertRule(SourceRules.MachinePaths, SourceTree.Find("*.md", "docs"));
    }

    [Fact]
    public void Namespaces_follow_the_directories() =>
        AssertRule(SourceRules.OtherNamespace, SourceTree.Files("src").Where(file => file != AccessAttribute));

    [Fact]
    public void The_name_of_a_test_is_a_sentence() => AssertRule(SourceRules.TestsWithoutSentence, "tests");

    private static void AssertRule(Func<string, string[], IEnumerable<string>> rule, params string[] directories) =>
        AssertRule(rule, SourceTree.Files(directories));

    private static void AssertRule(Func<string, string[], IEnumerable<string>> rule, IEnumerable<string> files)
    {
        string text = string.Join('\n', files.Where(file => !file.StartsWith(Rules, StringComparison.Ordinal))
            .SelectMany(file => rule(file, SourceTree.Lines(file))));
        Assert.True(text.Length == 0, text);
    }
}
