using FsCheck;
using FsCheck.Fluent;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that correct servers pass, whichever settings, steps and faults a user chooses.</summary>
[Extended]
public sealed class GeneratedScriptTests
{
    [Fact]
    public void No_script_fails_correct_servers() => FaultSeeds.Check(replay => Prop
        .ForAll(Gen.Choose(1, int.MaxValue).ToArbitrary(), seed =>
        {
            GeneratedScript script = new((ulong)seed);

            SimulationResult result = script.Run();

            // A world may lack what a named fault needs. That is reported after all other checks.
            Assert.True(result.Violation?.Checker is null or MissingFaults.Name, $"{script}\n{result}");
        })
        .Check(Config.QuickThrowOnFailure.WithMaxTest(Repeats.Of(60, 3_000)).WithReplay(replay, 7).WithQuietOnSuccess(true)));
}
