using System.Runtime.CompilerServices;
using RaftSim.Simulation.Shrinking;

namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>What cannot run on simulated DotNext, or only there, is refused in one line.</summary>
public sealed class DotNextRefusalTests
{
    [Fact]
    public void Read_leases_are_refused_by_name()
    {
        SimOptions options = DotNextWorld.Options with { Configure = static (_, server) => server with { ReadLease = true } };

        Assert.Equal(
            "ReadLease: the engine dotnext does not support read leases. Remove that from Configure, or use SimEngine.Builtin",
            Assert.Throws<NotSupportedException>(() => new SimWorld(seed: 1, options: options)).Message);
    }

    [Fact]
    public void A_private_member_that_the_runtime_lacks_is_named_in_one_line()
    {
        using CancellationTokenSource source = new();
        string? problem = RuntimeInternals.FindProblem(() => Renamed(source) = null);

        Assert.Matches(@"\Athe simulator cannot run tasks on \.NET [^\n]*\._renamed[^\n]*later version of RaftSim\z", problem);
        Assert.Null(RuntimeInternals.FindProblem(() => RuntimeInternals.TimerOf(source) = null));
    }

    [Fact]
    public void A_scenario_that_was_shrunk_on_DotNext_runs_only_there()
    {
        static SimOptions OnDotNext(SimOptions options) => options with { Engine = SimEngine.DotNext };
        ShrunkRun shrunk = new Shrinker(SimScenario.Parse("servers 1\nfor 3s\nat 2s expect voters 2"), OnDotNext).Shrink()!;
        SimScenario saved = SimScenario.Parse(shrunk.ToScenario());

        Assert.Equal(shrunk.Result.TraceHash, saved.Run(adjust: OnDotNext).TraceHash);
        Assert.Equal(
            "engine dotnext: the options have the engine builtin: set SimOptions.Engine in the argument 'adjust'",
            Assert.Throws<InvalidOperationException>(() => saved.Run()).Message);
    }

    [Theory]
    [InlineData("engine etcd", "line 1, column 8: engine etcd: must be builtin or dotnext")]
    [InlineData("engine dotnext\nproduct nomad", "engine is not modelled for Nomad: it needs product raftsim")]
    public void A_scenario_with_an_impossible_engine_is_refused(string text, string error) =>
        Assert.EndsWith(error, Assert.Throws<FormatException>(() => SimScenario.Parse(text)).Message, StringComparison.Ordinal);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_renamed")]
    private static extern ref ITimer? Renamed(CancellationTokenSource source);
}
