using System.Text.RegularExpressions;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that every checker has a test that triggers it.</summary>
public sealed class EveryCheckerTests
{
    // These observe a world like checkers, but never report a violation under their own names.
    private static readonly string[] Watchers = ["autopilot", "contacts", "registry", "states", "times", "service"];

    // For each cause of a failed run, a test class expects a violation, and names that cause or creates its checker.
    [Fact]
    public void Every_checker_is_tripped_by_a_test()
    {
        SimWorld world = new(seed: 1);
        IChecker[] checkers = [.. world.Checkers.All, .. SimEngine.DotNext.NewCheckers(world.Parts)];
        Regex expects = new(@"\b(Caught|Judge|Evaluate)\(|\bViolation\b|ViolationException|FailedException");
        string[] tests = [.. Sources("tests/RaftSim.Simulation.Tests").Where(text => expects.IsMatch(text))];
        string[] names = Names();
        Assert.Subset(names.Concat(Watchers).ToHashSet(), checkers.Select(checker => checker.Name).ToHashSet());
        AssertEach(names, name =>
        {
            string type = checkers.FirstOrDefault(checker => checker.Name == name)?.GetType().Name ?? name;
            Regex trips = new($@"""{name}""|\bnew {type}\(|\b{type} \w+ = new\(|\b{type} _\w+;|\bFind<{type}>");
            Assert.True(Array.Exists(tests, trips.IsMatch), $"no test trips {name}");
        });
    }

    private static string[] Names() =>
    [
        .. Regex.Matches(
                string.Concat(Sources("src/RaftSim.Simulation").Concat(Sources("src/RaftSim.Simulation.DotNext"))),
                """(?:new ViolationException\(|\bFail\(|\bnew\(|(?:\b|Invariant)Name =>?|NothingThrows =)\s*"(?<name>[a-z-]+)"""
                + "\"",
                RegexOptions.ExplicitCapture)
            .Select(match => match.Groups["name"].Value).Except(Watchers),
    ];

    private static IEnumerable<string> Sources(string directory) => SourceTree.Files(directory).Select(Golden.Read);
}
