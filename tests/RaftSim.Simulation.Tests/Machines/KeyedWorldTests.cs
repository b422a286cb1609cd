using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests commands with idempotency keys under all faults.</summary>
public sealed class KeyedWorldTests
{
    [Fact]
    public void Keys_hold_under_all_faults()
    {
        HashSet<ServerErrorKind> errors = [];
        IEnumerable<SimWorld> worlds = Enumerable.Range(1, int.MaxValue - 1).Select(static seed => SimWorld.Swarm((ulong)seed))
            .Where(static world => world.Runner.Workload.KeysPerMille > 0);
        foreach (SimWorld world in worlds.Take(Repeats.Of(quick: 12, full: 300)))
        {
            world.Run(Duration.Seconds(30)).RequireSuccess();
            errors.UnionWith(world.Requests.Where(static sent => sent.Request is ProposeRequest { Key: not null })
                .Select(static sent => sent.Reply).OfType<ErrorReply>().Select(static error => error.Kind));
        }

        Assert.Superset(
            new HashSet<ServerErrorKind> { ServerErrorKind.KeyReused, ServerErrorKind.AlreadyApplied, ServerErrorKind.Busy },
            errors);
    }

    [Fact]
    public void Keys_of_skipped_commands_hold_under_all_faults()
    {
        int refusals = 0;
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(quick: 6, full: 150)))
        {
            SimWorld world = SimWorld.Swarm(seed, static options => options with
            {
                StateMachine = static () => new SumMachine(failsAt: 13),
                Workload = Workload.Of(static _ => SumMachine.Add(1).Payload.ToArray()) with
                {
                    KeysPerMille = 900, Gap = Duration.Milliseconds(20),
                },
                FatalCommand = SumMachine.Add(13).Payload,
            });
            world.Run(Duration.Seconds(20)).RequireSuccess();
            refusals += world.Requests.Count(static sent =>
                sent is { Request: ProposeRequest { Key: not null }, Reply: ErrorReply { Reason: ReasonCode.CommandSkipped } });
        }

        Assert.NotEqual(0, refusals);
    }

    [Fact]
    public void A_repeat_with_another_result_fails_the_checker()
    {
        SimWorld world = new(1, 3);
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(30)));
        ProposeRequest request = new(new byte[] { 1 }) { Key = new("a") };
        world.Request(world.Leader!.Value, request);
        world.RunFor(Duration.Seconds(5));
        world.Parts.Calls.TamperReply = static (_, _) => new ErrorReply(ServerErrorKind.AlreadyApplied, "");

        world.Request(world.Leader!.Value, request with { });

        Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(5)));
        Assert.Equal("idempotency-keys", world.Result.Violation?.Checker);
    }
}
