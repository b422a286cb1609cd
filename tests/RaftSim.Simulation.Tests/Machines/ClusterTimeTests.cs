using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests the time and the indexes that a state machine sees, and their checkers.</summary>
public sealed class ClusterTimeTests
{
    private static readonly Workload _alarms =
        Workload.Of(random => AlarmMachine.Set(1 + (long)random.Below(3_000)), _ => [1]) with { Gap = Duration.Seconds(1) };

    [Fact]
    public void Alarms_ring_alike_under_all_faults()
    {
        int rings = 0;
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(4, 200)))
        {
            SimWorld world = SimWorld.Swarm(
                seed, options => options with { StateMachine = () => new AlarmMachine(_ => rings++), Workload = _alarms });
            world.Run(Duration.Seconds(20)).RequireSuccess();
        }

        Assert.True(rings > 0);
    }

    [Theory]
    [InlineData(false, 23)]
    [InlineData(true, 32)]
    public void An_alarm_rings_without_a_caller(bool restarts, int latestSeconds)
    {
        List<AlarmMachine.Alarm> rings = [];
        SimWorld world = new(1, 3, new() { StateMachine = () => new AlarmMachine(rings.Add) });
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        world.RunFor(Duration.Seconds(2));
        Duration set = world.Now;
        world.Request(0, new ProposeRequest(AlarmMachine.Set(20_000)));
        world.RunFor(Duration.Seconds(14));
        for (int server = 0; restarts && server < 3; server++)
        {
            world.Kill(server);
            world.Restart(server);
        }

        Assert.True(world.RunUntil(() => rings.Count == 3, Duration.Seconds(60)));
        Assert.InRange((world.Now - set).Nanos, Duration.Seconds(20).Nanos, Duration.Seconds(latestSeconds).Nanos);
        Assert.Single(rings.Distinct());
        LogIndex last = world.Committed;
        world.RunFor(Duration.Seconds(20));
        Assert.Equal(last, world.Committed);
    }

    [Fact]
    public void An_old_leader_seldom_writes_the_time()
    {
        SimWorld world = new(1, 3, new() { StateMachine = () => new AlarmMachine(_ => { }) });
        world.RunFor(Duration.Seconds(40));
        LogIndex set = world.Committed.Next;

        world.Request(0, new ProposeRequest(AlarmMachine.Set(18_000)));
        world.RunFor(Duration.Seconds(40));

        Assert.Equal(set + 4, world.Committed);
    }

    [Theory]
    [InlineData(4_000)]
    [InlineData(400)]
    public void An_alarm_rings_while_leadership_moves(int termMillis)
    {
        List<AlarmMachine.Alarm> rings = [];
        SimWorld world = new(1, 3, new() { StateMachine = () => new AlarmMachine(rings.Add) });
        world.RunFor(Duration.Seconds(8));
        world.Request(0, new ProposeRequest(AlarmMachine.Set(20_000)));
        for (Duration end = world.Now + Duration.Seconds(30); world.Now < end;)
        {
            world.RunFor(Duration.Milliseconds(termMillis));
            world.Request(0, new TransferLeadershipRequest(null, null));
        }

        Assert.Equal(3, rings.Count);
    }

    [Fact]
    public void The_empty_state_is_woken()
    {
        List<AlarmMachine.Alarm> rings = [];
        SimWorld world = new(1, 3, new() { StateMachine = () => new PresetAlarmMachine(rings.Add) });
        Assert.True(world.RunUntil(() => rings.Count == 3, Duration.Seconds(20)));
        Assert.InRange(Assert.Single(rings.Distinct()).Time, 7 * TimeSpan.TicksPerSecond, 8 * TimeSpan.TicksPerSecond);
    }

    // A state machine that stays due fails the run.
    [Fact]
    public void A_wake_that_changes_nothing_is_found() => Assert.Equal(
        "wakes",
        new SimWorld(1, 3, new() { StateMachine = () => new WakeIgnoringMachine(), Workload = _alarms })
            .Run(Duration.Seconds(5)).Violation?.Checker);

    [Theory]
    [InlineData(3, 9, 0, "the time has gone back")]
    [InlineData(3, 12, 0, "more time has passed")]
    [InlineData(2, 11, 0, "another server saw it differently")]
    [InlineData(3, 11, 5, "does not follow from the last restore")]
    public void A_forged_command_is_found(ulong index, int seconds, ulong shift, string text)
    {
        CommandOrder order = new(new AppliedRestores(), () => Duration.Seconds(101), () => true);
        order.Applied(new(0, 1, EntryAt(2, 10), default));
        order.Replied(new(0, new ProposeRequest(default), new CommandReply(new(2), default)) { AskedAt = Duration.Seconds(100) });
        ViolationException violation = Assert.Throws<ViolationException>(
            () => order.Applied(new(1, 1, EntryAt(index, seconds) with { RestoreIndexOffset = shift }, default)));
        Assert.Equal("command-order", violation.Checker);
        Assert.Contains(text, violation.Message, StringComparison.Ordinal);
        Assert.Throws<ViolationException>(
            () => order.CheckRestore(EntryAt(4, 11) with { Restore = new(RestoreVerb.Commit) { SavedIndex = new(204) } }));
    }

    private static AppliedEntry EntryAt(ulong index, int seconds) =>
        new(new(index), new(1), default, default, default) { ClusterTime = TimeSpan.FromSeconds(seconds) };

    private sealed class PresetAlarmMachine : AlarmMachine
    {
        public PresetAlarmMachine(Action<Alarm> rang)
            : base(rang) => Load(Encoding.UTF8.GetBytes($"0 0 {7 * TimeSpan.TicksPerSecond} 0"));
    }

    private sealed class WakeIgnoringMachine : AlarmMachine
    {
        public override void Wake(in AppliedEntry entry) { }
    }
}
