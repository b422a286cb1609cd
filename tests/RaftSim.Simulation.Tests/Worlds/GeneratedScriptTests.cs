using FsCheck;
using FsCheck.Fluent;
using RaftSim.Server;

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

    // The leader has joined by request, so it has no initial peers to admit.
    [Fact]
    public void A_server_that_missed_its_removal_need_not_return_before_an_endless_failure_timeout()
    {
        SimWorld world = new(seed: 1, servers: 4, new()
        {
            Newcomers = 1, NewcomersJoin = true,
            Configure = static (_, options) => options with { FailureTimeout = Duration.Seconds(86_400) },
        });
        world.AwaitLeader();
        int newcomer = world.AddServer();
        world.WaitForHealth(static health => health.Voters.Count == 4);
        world.Ask<TransferLeadershipReply>(newcomer, new TransferLeadershipRequest(null, world.AddressOf(newcomer).Value));
        world.Isolate(0);
        world.RemovePeer(0);

        SimulationResult result = world.WithFaults(FaultPlan.None).Run(Duration.Seconds(1));

        Assert.Null(result.Violation);
        Assert.Contains(result.Unchecked, static one => one.StartsWith("the return of s0", StringComparison.Ordinal));
    }
}
