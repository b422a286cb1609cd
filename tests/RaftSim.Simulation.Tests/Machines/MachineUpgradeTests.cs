using RaftSim.Server;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests two versions of a state machine side by side.</summary>
public sealed class MachineUpgradeTests
{
    private const string Outdated = "has version 1 of the state machine, but the cluster has used version 2";

    private static readonly SimOptions _twoVersions = new()
    {
        StateMachine = () => new VersionedMachine(1),
        UpgradedStateMachine = () => new VersionedMachine(2),
        EncodesMessages = true,
    };

    [Fact]
    public void An_upgrade_survives_all_faults()
    {
        List<SimRequest> requests = [];
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(3, 200)))
        {
            SimWorld world = Swarm(seed, _twoVersions.StateMachine, _twoVersions.UpgradedStateMachine!);
            world.Run(Duration.Seconds(20)).RequireSuccess();
            requests.AddRange(world.Requests.Where(request => request.Request is ProposeRequest { Payload.Span: [2] }));
        }

        Assert.Contains(requests, request => request.Reply is ErrorReply { Reason: ReasonCode.CommandRefused });
        Assert.Contains(requests, request => request.Reply is CommandReply);
    }

    [Theory]
    [InlineData(true, "known-commands")]
    [InlineData(false, "same-answers")]
    public void A_forgotten_version_is_found(bool validates, string checker) => Assert.Equal(
        checker,
        Enumerable.Range(1, 10)
            .Select(seed => Swarm((ulong)seed, () => new UngatedMachine(1, validates), () => new UngatedMachine(2, validates)))
            .Select(world => world.Run(Duration.Seconds(20)).Violation?.Checker)
            .FirstOrDefault(found => found is not null));

    // The checker finds a member that a new version has left behind. Here it announces a version that it does not have.
    [Fact]
    public void A_version_that_is_used_too_early_is_found()
    {
        int claimed = 2;
        SimWorld world = Start(_twoVersions with { StateMachine = () => new FalseVersionMachine(() => claimed) }, upgraded: 0);
        world.Propose(world.Leader!.Value, VersionedMachine.Twice);
        claimed = 1;
        Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1)));
        Assert.Equal("known-commands", world.Result.Violation?.Checker);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_command_waits_for_the_last_server(int leader)
    {
        SimWorld world = Start(_twoVersions, upgraded: 2);
        world.Ask<TransferLeadershipReply>(0, new TransferLeadershipRequest(world.Status(leader).Self.Value, null));
        world.RunFor(Duration.Seconds(2));
        Assert.Equal(leader, world.Leader);
        LogIndex session = world.Ask<SessionReply>(0, new OpenSessionRequest(Duration.Seconds(60))).Session;
        ProposeRequest twice = new(VersionedMachine.Twice);
        for (int server = 0; server < 2; server++)
        {
            foreach (ProposeRequest request in (ProposeRequest[])[twice, twice with { Session = new(session, 1, 1) }])
            {
                ErrorReply refusal = world.Ask<ErrorReply>(server, request);
                Assert.Equal(ServerErrorKind.Refused, refusal.Kind);
                Assert.Equal(
                    "the command requires version 2 of the state machine, but s2 has version 1: upgrade it first", refusal.Text);
            }
        }

        world.Ask<CommandReply>(2, new ProposeRequest(VersionedMachine.Add));
        world.UpgradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        world.Ask<CommandReply>(2, twice with { Session = new(session, 1, 1) });
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public void A_downgraded_server_stops(int laterCommands)
    {
        SimWorld world = Start(
            _twoVersions with { Configure = (_, options) => options with { SnapshotEntries = 16 } }, upgraded: 3);
        world.Ask<CommandReply>(0, new ProposeRequest(VersionedMachine.Twice));
        for (int i = 0; i < laterCommands; i++)
        {
            world.Ask<CommandReply>(0, new ProposeRequest(VersionedMachine.Add));
        }

        world.RunFor(Duration.Seconds(1));
        using StringWriter trace = new();
        world.Trace = trace;
        world.DowngradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        Assert.False(world.IsUp(2));
        Assert.Contains($"s2 {Outdated}: upgrade this server", trace.ToString(), StringComparison.Ordinal);
        CommandReply applied = world.Ask<CommandReply>(0, new ProposeRequest(VersionedMachine.Twice));
        world.UpgradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        QueryReply seen = world.Ask<QueryReply>(2, new QueryRequest(new byte[1], Stale: true));
        Assert.Equal(applied.Result.ToArray(), seen.Result.ToArray());
    }

    [Fact]
    public void An_old_server_is_not_admitted()
    {
        SimWorld world = Start(_twoVersions, upgraded: 3);
        world.Ask<CommandReply>(0, new ProposeRequest(VersionedMachine.Twice));
        using StringWriter trace = new();
        world.Trace = trace;
        world.Wipe(2);
        world.DowngradeStateMachine(2);
        world.RunFor(Duration.Seconds(20));
        Assert.Contains($"is not admitted: it {Outdated}", trace.ToString(), StringComparison.Ordinal);
        Assert.Equal(LogIndex.Zero, world.Status(2).LastIndex);
        world.UpgradeStateMachine(2);
        Assert.True(world.RunUntil(() => world.Status(2).LastIndex > LogIndex.Zero, Duration.Seconds(20)));
    }

    private static SimWorld Swarm(ulong seed, Func<IStateMachine> old, Func<IStateMachine> next) => SimWorld.Swarm(
        seed,
        options => options with
        {
            StateMachine = old,
            UpgradedStateMachine = next,
            Workload = Workload.Of(random => [(byte)(1 + random.Below(2))], _ => [0]),
        });

    private static SimWorld Start(SimOptions options, int upgraded)
    {
        SimWorld world = new(1, 3, options);
        for (int server = 0; server < upgraded; server++)
        {
            world.UpgradeStateMachine(server);
        }

        world.RunFor(Duration.Seconds(8));
        return world;
    }

    private sealed class UngatedMachine(int version, bool validates) : VersionedMachine(version)
    {
        public override int RequiredVersion(ReadOnlyMemory<byte> command) => 0;

        public override void ValidateCommand(ReadOnlyMemory<byte> command) =>
            ArgumentOutOfRangeException.ThrowIfGreaterThan(validates ? command.Span[0] : 0, CodeVersion, nameof(command));
    }

    private sealed class FalseVersionMachine(Func<int> version) : VersionedMachine(1)
    {
        public override int CodeVersion => version();
    }
}
