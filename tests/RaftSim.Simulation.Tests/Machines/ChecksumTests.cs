using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests that servers detect divergence, and raise no false alarm.</summary>
public sealed class ChecksumTests
{
    private static readonly Duration _minute = Duration.Seconds(60);

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    [InlineData(false, false, true)]
    public void A_diverged_server_is_named(bool hasChecksum, bool isLeader, bool isBusy)
    {
        SimWorld world = Start(3, hasChecksum);
        int wrong = (world.Leader!.Value + (isLeader ? 0 : 1)) % 3;
        Drift(world, wrong);
        Write(world, hasChecksum ? 0 : 1);
        LogIndex before = world.Committed;
        for (int second = 0; second < 60; second++)
        {
            Write(world, isBusy ? 1 : 0);
            world.RunFor(Duration.Seconds(1));
        }

        Assert.Equal([wrong], Reported(world));
        Assert.NotEqual(wrong, Assert.NotNull(world.Leader));
        Assert.Equal(before + (isBusy ? 60UL : 0) + (isLeader ? 1UL : 0), world.Committed);
        Assert.False(world.Node(wrong).Divergence.IsTie);
        Assert.Equal((false, 0, 3), (State(world).Healthy, State(world).FailureTolerance, State(world).Voters.Count));
    }

    // The leader must still have its sample when those of its followers arrive, two health checks later.
    [Theory]
    [InlineData(30)]
    [InlineData(120)]
    public void A_diverged_server_is_named_under_writes_with_rare_health_checks(int intervalSeconds)
    {
        Duration interval = Duration.Seconds(intervalSeconds);
        SimWorld world = Start(3, hasChecksum: true, (_, options) => options with { AutopilotStateInterval = interval });
        int wrong = (world.Leader!.Value + 1) % 3;
        Drift(world, wrong);
        for (int second = 0; second < 5 * intervalSeconds; second++)
        {
            Write(world, 1);
            world.RunFor(Duration.Seconds(1));
        }

        Assert.Equal([wrong], Reported(world));
    }

    // An old version that ignores a command is named. Its snapshots keep the finding through an upgrade, and a new data
    // directory ends it.
    [Fact]
    public void An_ignored_command_is_reported_until_the_state_is_replaced()
    {
        SimWorld world = new(1, 3, new SimOptions
        {
            StateMachine = () => new Unversioned(1),
            UpgradedStateMachine = () => new Unversioned(2),
            Configure = (_, options) => options with { SnapshotEntries = 5 },
            EncodesMessages = true,
        });
        world.UpgradeStateMachine(0);
        world.UpgradeStateMachine(1);
        world.RunFor(Duration.Seconds(8));
        world.Parts.MarkDiverged(2);
        Write(world, 1);
        world.Propose(0, VersionedMachine.Twice);
        Write(world, 12);
        Assert.True(world.RunUntil(() => Reported(world) is [2], _minute));
        Assert.Matches(
            "^s2 .*its results .* differ .*between CodeVersion 1 and 2 .*raftsim help divergence$",
            world.Node(2).Divergence.DescribeFor("s2"));

        world.Kill(0);
        world.Restart(0);
        world.UpgradeStateMachine(2);
        world.RunFor(_minute);
        Assert.Equal([2], Reported(world));

        world.Wipe(2);
        world.Restart(2);
        world.RunFor(_minute);
        Assert.Equal((true, 3), (State(world).Healthy, State(world).Voters.Count));
    }

    [Fact]
    public void A_diverged_leader_keeps_its_state_to_itself()
    {
        SimWorld world = Start(3, hasChecksum: true);
        int wrong = world.Leader!.Value;
        world.Network.Rule = (_, _, envelope) =>
            envelope.Message.Raft is { Kind: RaftMessageKind.TimeoutNow } ? Verdict.Drop : Verdict.Keep;
        Drift(world, wrong);
        Assert.True(world.RunUntil(() => world.Node(wrong).Divergence.IsDetected, _minute));

        ErrorReply refusal = world.Ask<ErrorReply>(wrong, new SaveSnapshotRequest(Stale: false));

        Assert.EndsWith("differs from that of the majority", refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_diverged_leader_sends_no_snapshot()
    {
        SimWorld world = Start(5, hasChecksum: true, static (_, options) =>
            options with { SnapshotEntries = 5, TrailingEntries = 0, ReconciliationEnabled = false });
        int wrong = world.Leader!.Value, behind = world.Next(wrong);
        world.Network.Rule = (_, _, envelope) =>
            envelope.Message.Raft is { Kind: RaftMessageKind.TimeoutNow } ? Verdict.Drop : Verdict.Keep;
        world.Kill(behind);
        Drift(world, wrong);
        Write(world, 30);
        world.Await(() => world.Node(wrong).Divergence.IsDetected, "the difference");

        world.Restart(behind);
        world.RunFor(Duration.Seconds(10));

        Assert.Equal((wrong, true), (world.Leader, world.Status(behind).LastIndex < world.Status(wrong).LogStart.Index));
        world.Network.Rule = null;
        world.Await(() => world.Status(behind).Applied == world.Committed, "a snapshot from the next leader");
    }

    // Without a majority for any state, all servers are reported, none loses its vote, and writes continue.
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_tie_reports_all_servers(int servers)
    {
        SimWorld world = Start(servers, hasChecksum: true);
        for (int server = 1; server < servers; server++)
        {
            Drift(world, server, by: server);
        }

        world.RunFor(_minute);
        Write(world, 1);
        Assert.Equal(Enumerable.Range(0, servers), Reported(world));
        AssertEach(State(world).Servers, server => Assert.True(server.Stats.Divergence.IsTie && server.HasVotingRights));
    }

    [Fact]
    public void An_absent_server_causes_no_false_report()
    {
        SimWorld world = new(1, 3, new SimOptions
        {
            StateMachine = () => new DivergingMachine(hasChecksum: true),
            Configure = (_, options) => options with { ReconciliationEnabled = false },
        });
        world.RunFor(Duration.Seconds(8));
        world.Kill(0);
        world.RunFor(Duration.Seconds(8));
        Write(world, 1);
        Drift(world, 1);
        world.RunFor(_minute);
        Assert.Empty(Reported(world));
        world.Restart(0);
        Assert.True(world.RunUntil(() => Reported(world) is [1], _minute));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reports_are_right_under_all_faults(bool hasChecksum)
    {
        int found = 0;
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(4, 200)))
        {
            SimWorld world = SimWorld.Swarm(
                seed, options => options with { StateMachine = () => new DivergingMachine(hasChecksum) });
            world.RunFor(Duration.Seconds(5));
            Drift(world, 0);
            world.Run(Duration.Seconds(20)).RequireSuccess();
            found += Reported(world).Length;
        }

        Assert.NotEqual(0, found);
    }

    // The checker finds a divergence that is not reported. Here it shows in no answer, because no command follows.
    [Fact]
    public void A_missing_report_is_found()
    {
        SimWorld world = Start(3, hasChecksum: false);
        Drift(world, 1);
        Assert.Throws<SimulationFailedException>(new FinalChecksumCheck(world.Parts).Run);
        Assert.Equal("checksums", world.Result.Violation?.Checker);
    }

    [Theory]
    [InlineData(true, "server 1 is reported")]
    [InlineData(false, "servers 0 and 1 have different checksums")]
    public void An_unexpected_divergence_is_found(bool waits, string text)
    {
        SimWorld world = Start(3, hasChecksum: true);
        ((DivergingMachine)world.StateMachine(1)).Drift();
        Assert.Throws<SimulationFailedException>(waits ? () => world.RunFor(_minute) : new FinalChecksumCheck(world.Parts).Run);
        Assert.Equal("checksums", world.Result.Violation?.Checker);
        Assert.Contains(text, world.Result.Violation?.ToString(), StringComparison.Ordinal);
    }

    private static SimWorld Start(int servers, bool hasChecksum, Func<int, ServerOptions, ServerOptions>? configure = null)
    {
        SimWorld world = new(1, servers, new SimOptions
        {
            StateMachine = () => new DivergingMachine(hasChecksum),
            EncodesMessages = true,
            Configure = configure ?? (static (_, options) => options),
        });
        world.RunFor(Duration.Seconds(8));
        Write(world, 1);
        world.RunFor(Duration.Seconds(2));
        return world;
    }

    private static void Drift(SimWorld world, int server, long by = 1_000_000)
    {
        world.Parts.MarkDiverged(server);
        ((DivergingMachine)world.StateMachine(server)).Drift(by);
    }

    private static void Write(SimWorld world, int commands)
    {
        for (int i = 0; i < commands; i++)
        {
            SimRequest request = world.Propose(world.Leader!.Value, VersionedMachine.Add);
            Assert.True(world.RunUntil(() => request.Reply is CommandReply, _minute));
        }
    }

    private static AutopilotState State(SimWorld world) => world.Node(world.Leader!.Value).AutopilotState!;

    private static int[] Reported(SimWorld world) =>
    [
        .. Enumerable.Range(0, world.ServerCount).Where(server => world.Leader is not null
            && State(world)?.Find(world.Status(server).Self) is { Health.Healthy: false, Stats.Divergence.IsDetected: true }),
    ];

    private sealed class Unversioned(int version) : VersionedMachine(version)
    {
        public override int RequiredVersion(ReadOnlyMemory<byte> command) => 0;
    }
}
