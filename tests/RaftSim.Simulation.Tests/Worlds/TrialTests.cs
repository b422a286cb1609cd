using RaftSim.Conformance;
using RaftSim.Server;
using RaftSim.Simulation.Trials;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the trials of services in worlds of their own.</summary>
public sealed class TrialTests
{
    public static TheoryData<string> EveryTrial => [.. Trial.All.Select(static trial => trial.Name)];

    // Goal: the servers pass every trial. The world that asks for it does not change.
    [Theory]
    [MemberData(nameof(EveryTrial))]
    public void Servers_pass(string name)
    {
        SimWorld origin = new(seed: 1);
        long events = origin.Events;
        for (int key = 1; key <= Repeats.Of(2, 40); key++)
        {
            Named(name).Run(new TrialCluster(origin, new Prng((ulong)key)));
        }

        Assert.Equal(events, origin.Events);
    }

    // Goal: a trial fails the world that asks for it if a caller gets another reply than the right one.
    [Theory]
    [InlineData("forwarded requests are lost", "not after 4s with OutcomeUnknown")]
    [InlineData("a leader is lost with forwarded writes", "a lost removal gets")]
    [InlineData("a session gets long answers", "number 5 with 4 as the oldest open one")]
    [InlineData("queries fail", "the query is too hard")]
    public void A_wrong_error_is_reported(string name, string text)
    {
        SimWorld origin = new(seed: 1)
        {
            Falsify = static (_, reply) => reply is ErrorReply ? new ErrorReply(ServerErrorKind.NotReady, "no") : reply,
        };
        Assert.Throws<SimulationFailedException>(() => Named(name).Run(new TrialCluster(origin, new Prng(1))));
        Assert.Equal("trials", origin.Result.Violation!.Checker);
        Assert.Contains(text, origin.Result.Violation.Explanation, StringComparison.Ordinal);
    }

    // Goal: the first 300 seeds draw every trial, even the costly ones.
    [Fact]
    public void Default_worlds_draw_every_trial()
    {
        IEnumerable<string> drawn = Enumerable.Range(1, 300)
            .SelectMany(static seed => SimWorld.Swarm((ulong)seed).Checkers.OfType<DrawnTrials>())
            .SelectMany(static trials => trials.Drawn)
            .Select(static one => one.Trial.Name);
        Assert.Empty(Trial.All.Select(static trial => trial.Name).Except(drawn, StringComparer.Ordinal));
    }

    private static Trial Named(string name) =>
        Trial.All.Single(trial => string.Equals(trial.Name, name, StringComparison.Ordinal));
}
