using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests that the worlds of seeds use the services for state machines, and that their checks can fail.</summary>
public sealed class ServiceCheckTests
{
    private const TallyFeatures Everything = TallyFeatures.Events | TallyFeatures.Wakes | TallyFeatures.Checksum
        | TallyFeatures.Validation | TallyFeatures.SlowQueries | TallyFeatures.FailedCommand;

    [Fact]
    public void Default_worlds_use_every_service()
    {
        SimWorld[] worlds = [.. Enumerable.Range(1, 100).Select(static seed => SimWorld.Swarm((ulong)seed))];
        TallyMachine[] machines = [.. worlds.Select(static world => world.Parts.Versions.Validator).OfType<TallyMachine>()];
        AssertEach(
            Enum.GetValues<TallyFeatures>().Skip(1),
            feature => Assert.Contains(machines, machine => machine.Services.Has(feature)));
        Assert.Contains(worlds, static world => world.Parts.Jobs is not null);
        Assert.Equal(
            4, worlds.SelectMany(static world => world.Checkers.All.OfType<ServiceCheck>()).DistinctBy(one => one.Name).Count());
    }

    [Fact]
    public void A_custom_state_machine_is_left_alone() => AssertEach(Enumerable.Range(1, 30), static seed =>
    {
        SimWorld world = SimWorld.Swarm((ulong)seed, static options => options with { StateMachine = () => new TallyMachine() });
        Assert.True(world.Options is { LeaderJob: null, FatalCommand: null });
        Assert.Empty(world.Checkers.All.OfType<ServiceCheck>());
    });

    [Theory]
    [InlineData("wakes")]
    [InlineData("watches")]
    [InlineData("same-skips")]
    [InlineData("checksums")]
    public void A_check_notices_a_service_that_does_nothing(string name)
    {
        SimWorld working = Start(name, Everything, Duration.Seconds(2));
        ServiceCheck check = working.Checkers.Find<ServiceCheck>()!;
        check.Run();
        Assert.True(check.HasJudged);

        // Checksums travel with autopilot's stats requests. The checker must not know that those are rare.
        SimWorld broken = Start(name, TallyFeatures.Checksum, Duration.Seconds(name is "checksums" ? 100 : 2));
        Array.ForEach(broken.Servers, one => one.Options = one.Options with { AutopilotStateInterval = Duration.Seconds(2) });
        Assert.Throws<SimulationFailedException>(broken.Checkers.Find<ServiceCheck>()!.Run);
        Assert.Equal(name, broken.Result.Violation?.Checker);
    }

    // A server that has become a follower may apply a command after it has passed on the reply.
    [Fact]
    public void The_event_buffer_check_tolerates_a_leader_change()
    {
        SimWorld world = Start("watches", TallyFeatures.Events, Duration.Seconds(2));
        int follower = world.Next(world.AwaitLeader());
        world.Request(follower, new TransferLeadershipRequest(world.Status(follower).Self.Value, null));
        ServiceCheck check = world.Checkers.Find<ServiceCheck>()!;
        check.Run();
        Assert.Equal((true, follower), (check.HasJudged, world.Leader));
    }

    [Fact]
    public void No_restart_is_left_over_from_the_faults()
    {
        SimWorld world = new SimWorld(seed: 1).WithFaults(FaultPlan.Of(FaultKind.LongOutage));
        Assert.Null(world.Run(Duration.Seconds(8)).Violation);
        int[] servers = [.. Enumerable.Range(0, world.ServerCount)];
        Array.ForEach(servers, world.Kill);
        world.RunFor(Duration.Seconds(60));
        Assert.DoesNotContain(servers, world.IsUp);
    }

    // A state machine notices a wake before its alarm, and a command that comes in place of the wake.
    [Fact]
    public void A_wake_at_a_wrong_time_is_found()
    {
        IStateMachine machine = new TallyMachine { Services = new(TallyFeatures.Wakes) };
        AppliedEntry early = new(new(1), new(1), default, default, default) { Payload = TallyServices.AlarmCommand };
        AppliedEntry due = early with { ClusterTime = TallyServices.LongAlarm };
        machine.Apply(early, new ArrayBufferWriter<byte>());
        Assert.Equal("wakes", Assert.Throws<ViolationException>(() => machine.Wake(early)).Checker);
        Assert.Equal("wakes", Assert.Throws<ViolationException>(() => machine.Apply(due, new ArrayBufferWriter<byte>())).Checker);
        machine.Wake(due);
        Assert.Null(machine.WakeAt);
    }

    private static SimWorld Start(string check, TallyFeatures features, Duration stateInterval)
    {
        SimWorld world = new(1, 3, new SimOptions
        {
            StateMachine = () => new TallyMachine { Services = new(features) },
            FatalCommand = TallyServices.FailedCommand,
            Configure = (_, options) => options with { AutopilotStateInterval = stateInterval },
            CheckersOf = one =>
            [
                check switch
                {
                    "wakes" => new AlarmCheck(one.Parts),
                    "watches" => new EventBufferCheck(one.Parts, isByBytes: false),
                    "same-skips" => new SkipCheck(one.Parts, new Prng(1)),
                    _ => new DivergenceCheck(one.Parts, one.Checkers.Find<Checksums>()!, new Prng(1)),
                },
            ],
        });
        world.RunFor(Duration.Seconds(8));
        return world;
    }
}
