using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests clusters with servers of an old release, and their checker.</summary>
public sealed class OldReleaseTests
{
    private static readonly SimOptions TwoVersions =
        new() { UpgradedStateMachine = () => new TallyMachine { IsUpgraded = true } };

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void A_feature_is_refused_by_name_until_the_last_server_is_upgraded(int level, bool restores)
    {
        SimWorld world = Mixed(level);
        Assert.IsType<CommandReply>(Answer(world, new ProposeRequest("plain"u8.ToArray())));
        Assert.Equal(Duration.Zero, world.Node(0).State.Clock);
        Assert.Contains("s2 has version 0", Refusal(ReleaseFaults.UpgradedCommand(1)), StringComparison.Ordinal);
        Assert.StartsWith("s2 runs", Refusal(ReleaseFaults.BeginRestore(Limits.RestoreBytesMax + 1)), StringComparison.Ordinal);
        Assert.Equal(restores, Answer(world, ReleaseFaults.BeginRestore(Limits.RestoreBytesMax)) is CommandReply);

        world.UpgradeStateMachine(2);
        world.AwaitLeader();
        new NewFeatureCheck(world).Require();

        string Refusal(ServerRequest request) => Assert.IsType<ErrorReply>(Answer(world, request)).Text;
    }

    [Fact]
    public void The_oldest_release_is_upgraded_in_time_for_a_named_fault()
    {
        SimWorld world = Enumerable.Range(1, 100)
            .Select(static seed => SimWorld.Swarm((ulong)seed, servers: 3, FaultPlan.Of(FaultKind.OldRelease, FaultKind.Tokens)))
            .First(static one => one.Options.OldRelease is { Level: 0, Straggler: not null });
        bool isUpgradedInTime = false;
        world.Calls.TamperReply = (_, reply) =>
        {
            isUpgradedInTime |= world.Now < Duration.Seconds(20) && world.At(2).Code.IsNewInstalled;
            return reply;
        };
        Assert.Null(world.Run(Duration.Seconds(30)).Violation);
        Assert.True(isUpgradedInTime);
    }

    [Fact]
    public void An_old_server_does_not_return_to_an_upgraded_cluster()
    {
        SimWorld world = Mixed(level: 1);
        world.Kill(2);
        world.Await(() => world.Members() == 2, "the removal");
        world.Commit(0, "starts the time");

        world.Restart(2);
        world.RunFor(Duration.Seconds(20));

        Assert.Equal(2, world.Members());
        world.UpgradeStateMachine(2);
        world.Await(() => world.Members() == 3, "the admission");
    }

    [Fact]
    public void A_feature_that_stays_refused_is_reported()
    {
        SimWorld world = Mixed(level: 1);
        Expect(world, "fails", new NewFeatureCheck(world).Require);
    }

    [Theory]
    [InlineData(false, "does not know the entry")]
    [InlineData(true, "sends a ReadIndexRequest")]
    public void A_feature_that_is_used_too_early_is_reported(bool reads, string expected)
    {
        SimWorld world =
            new(seed: 1, servers: 3, TwoVersions with { CheckersOf = world => [new MixedVersionChecker(world, level: 1)] });
        int follower = (world.AwaitLeader() + 1) % 3;
        world.RunFor(Duration.Seconds(3));
        Expect(world, expected, () =>
        {
            world.Request(follower, reads ? new QueryRequest(default) : new ProposeRequest("starts the time"u8.ToArray()));
            world.RunFor(Duration.Seconds(1));
        });
    }

    private static SimWorld Mixed(int level)
    {
        SimWorld world = new(seed: 1, servers: 3, TwoVersions with { OldRelease = new(level) { Upgraded = [0, 1] } });
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(3));
        return world;
    }

    private static ServerReply Answer(SimWorld world, ServerRequest request)
    {
        SimRequest asked = world.Request(0, request);
        world.Await(() => asked.IsOver, "an answer");
        return asked.Reply!;
    }

    private static void Expect(SimWorld world, string expected, Action action)
    {
        Assert.Throws<SimulationFailedException>(action);
        Assert.Equal("old-releases", world.Result.Violation!.Checker);
        Assert.Contains(expected, world.Result.Violation.Explanation, StringComparison.Ordinal);
    }
}
