using RaftSim.Cli.Commands;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>The lists of <c>raftsim help</c> agree with the code.</summary>
[Deterministic]
public sealed class HelpListTests
{
    [Theory]
    [InlineData("faults", "FaultKind.cs", typeof(FaultKind))]
    [InlineData("states", "Checkers/States/SimState.cs", typeof(SimState))]
    public void A_list_is_generated_from_its_comments(string list, string file, Type type)
    {
        string[] comments = Golden.Read($"src/RaftSim.Simulation/{file}").Split("<summary>")[2..];

        Assert.Equal(Enum.GetNames(type).Length, comments.Length);
        Golden.Check($"src/RaftSim.Cli/Commands/Help/{list}.txt", string.Concat(Enum.GetNames(type).Zip(comments, Line)));

        static string Line(string name, string comment)
        {
            string[] words = comment.Split("</summary>")[0].Split([" ", "\n", "///"], StringSplitOptions.RemoveEmptyEntries);
            return $"{FaultCounts.ToKebabCase(name)} {string.Join(' ', words)}\n";
        }
    }

    // Every checker that can fail a seed can be looked up. Five only gather facts for the others.
    [Fact]
    public async Task Every_checker_is_described()
    {
        AssertEach(
            SimWorld.Swarm(1).Checkers.All.Concat(SimEngine.DotNext.NewCheckers(new SimWorld(seed: 1).Parts))
                .Select(static one => one.Name).Distinct().Except(["states", "registry", "times", "autopilot", "contacts"]),
            static name => Assert.Single(HelpLists.Find(name)["checkers"]));
        (string text, _) = await InProcess.EndAsync(0, ".", null, "help", "exactly-once");
        Assert.EndsWith(
            "Checkers:\n  exactly-once  Fails when a command is applied at two indexes.\n", text, StringComparison.Ordinal);
    }
}
