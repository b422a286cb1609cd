using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the workload that a story starts and stops, and its statistics.</summary>
public sealed class StoryWorkloadTests
{
    private static readonly Duration _tenSeconds = Duration.Seconds(10);

    [Fact]
    public void Clients_work_only_between_start_and_stop_and_also_in_waits()
    {
        SimWorld world = Healthy().WithWorkload(new());
        Assert.Equal(0, CommandsIn(world, _tenSeconds));

        world.StartWorkload();
        world.Kill(2);
        world.WaitForHealth(static health => health.Servers.Count == 2);
        Assert.InRange(world.Result.Acknowledged, 50, 500);
        world.Settle();
        Assert.InRange(CommandsIn(world, _tenSeconds), 120, 200);

        world.StopWorkload();
        Assert.Equal(0, CommandsIn(world, _tenSeconds));
    }

    [Fact]
    public void Repeated_starts_do_not_raise_the_rate()
    {
        SimWorld world = Healthy();
        for (int i = 0; i < 5; i++)
        {
            world.StopWorkload();
            world.StartWorkload();
            world.StartWorkload();
        }

        Assert.InRange(CommandsIn(world, _tenSeconds), 120, 200);
    }

    [Fact]
    public void Another_workload_replaces_a_running_one_at_once()
    {
        SimWorld world = Healthy();
        world.WithWorkload(new() { Gap = Duration.Seconds(3_600) }).StartWorkload();

        Assert.InRange(CommandsIn(world.WithWorkload(new() { Gap = Duration.Milliseconds(10) }), _tenSeconds), 700, 900);
        Assert.Equal(0, CommandsIn(world.WithWorkload(Workload.None), _tenSeconds));
    }

    [Fact]
    public void Starting_again_and_running_continue_one_stream_of_unique_commands()
    {
        SimWorld world = Healthy();
        world.StartWorkload();
        world.RunFor(_tenSeconds);
        world.StopWorkload();
        world.StartWorkload();
        world.RunFor(_tenSeconds);
        world.Run(_tenSeconds).RequireSuccess();

        string[] commands = [.. Commands(world).Select(static command => Convert.ToHexString(command.Payload.Span))];
        Assert.InRange(commands.Length, 400, 560);
        Assert.Distinct(commands);
        Assert.Throws<InvalidOperationException>(world.StartWorkload);
        Assert.Equal(0, CommandsIn(world, _tenSeconds));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Sessions_work_and_retry_after_a_stop(bool runs)
    {
        SimWorld world = Healthy().WithWorkload(new() { SessionsPerMille = 1_000 });
        world.StartWorkload();
        world.RunFor(_tenSeconds);
        world.StopWorkload();
        Assert.Equal(0, CommandsIn(world, _tenSeconds));
        int before = Commands(world).Length;

        if (runs)
        {
            world.Run(_tenSeconds).RequireSuccess();
        }
        else
        {
            world.StartWorkload();
            world.RunFor(_tenSeconds);
        }

        var attempts = Commands(world)[before..].Where(static command => command.Session is not null)
            .CountBy(static command => (command.Session!.Value.Session, command.Session.Value.Number)).ToArray();
        Assert.True(attempts.Length > 50);
        Assert.Contains(attempts, static command => command.Value > 1);
    }

    [Fact]
    public void Custom_clients_are_created_once()
    {
        int created = 0;
        Workload workload = Workload.Of(static _ => [1]) with { Caller = Create };
        SimWorld world = Healthy().WithWorkload(workload);

        world.StartWorkload();
        world.StopWorkload();
        world.StartWorkload();
        world.Run(Duration.Seconds(1)).RequireSuccess();

        Assert.Equal(1, created);

        ISimCaller Create()
        {
            created++;
            return new IdleClient();
        }
    }

    [Fact]
    public void Only_a_run_sends_rare_requests_and_the_command_line_cannot_replay_a_story()
    {
        SimWorld world = SimWorld.Swarm(seed: 3, servers: 3, FaultPlan.None);
        world.StartWorkload();
        world.RunFor(Duration.Seconds(30));
        Assert.True(world.Result.Acknowledged > 0);
        Assert.DoesNotContain(world.Requests, static sent => sent.Request is GetAgentRequest);

        Duration end = world.Now + Duration.Seconds(30);
        SimulationResult result = world.Run(Duration.Seconds(30)).RequireSuccess();

        Assert.Contains(world.Requests, sent => sent.Request is GetAgentRequest && sent.AskedAt < end);
        Assert.StartsWith("the same program", result.ReplayCommand, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void An_unfinished_standstill_counts(int killed)
    {
        SimWorld world = Healthy();
        world.StartWorkload();
        world.RunFor(_tenSeconds);
        SimulationResult before = world.Result;
        for (int server = 0; server < killed; server++)
        {
            world.Kill(server);
        }

        world.RunFor(Duration.Seconds(30));

        Assert.InRange(world.Result.Times.Standstill.Nanos, 29_500_000_000, 30_100_000_000);
        Assert.True(before.Times.Standstill < Duration.Milliseconds(100));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void The_standstill_of_session_clients_covers_the_whole_outage(int secondsBefore) => SimWorld.RunSeeds(world =>
    {
        world.WaitForHealth(static health => health.FailureTolerance == 1);
        world.WithWorkload(new() { SessionsPerMille = 1_000 }).StartWorkload();
        world.RunFor(Duration.Seconds(secondsBefore));
        world.Kill(0);
        world.Kill(1);

        world.RunFor(Duration.Seconds(120));

        Assert.InRange(world.Result.Times.Standstill.ToTimeSpan().TotalSeconds, 118, 121);
    }, seeds: 20);

    [Fact]
    public void Readers_have_no_standstill_and_neither_have_the_pauses_of_slow_writers()
    {
        SimWorld world = Healthy();
        world.WithWorkload(new() { Gap = Duration.Seconds(1) }).StartWorkload();
        world.RunFor(Duration.Seconds(30));
        world.WithWorkload(new() { ReadsPerMille = 1_000 }).RunFor(Duration.Seconds(1));
        world.Kill(0);
        world.Kill(1);

        world.RunFor(Duration.Seconds(30));

        Assert.InRange(world.Result.Times.Standstill.Nanos, 1, 100_000_000);
    }

    [Fact]
    public void Time_without_clients_is_no_standstill() => SimWorld.RunSeeds(static world =>
    {
        world.WaitForHealth(static health => health.FailureTolerance == 1);
        world.StartWorkload();
        world.RunFor(Duration.Seconds(1));
        world.StopWorkload();
        world.RunFor(Duration.Seconds(30));
        world.SetAutopilot(new() { MinQuorum = 3 });

        Assert.InRange(world.Result.Times.Standstill.Nanos, 1, 100_000_000);
        Assert.InRange(world.Run(Duration.Seconds(1)).Times.Standstill.Nanos, 1, 100_000_000);
    }, seeds: 5);

    [Fact]
    public void A_standstill_ends_when_the_last_client_gives_up()
    {
        SimWorld world = Healthy();
        world.Kill(0);
        world.Kill(1);
        SimRequest sent = world.Propose(2, new byte[8]);

        world.RunFor(Duration.Seconds(60));

        Assert.Equal(sent.AnsweredAt - sent.AskedAt, world.Result.Times.Standstill);
    }

    private static SimWorld Healthy()
    {
        SimWorld world = new(seed: 1, servers: 3);
        world.WaitForHealth(static health => health.FailureTolerance == 1);
        return world;
    }

    private static ProposeRequest[] Commands(SimWorld world) =>
        [.. world.Requests.Select(static sent => sent.Request).OfType<ProposeRequest>()];

    private static int CommandsIn(SimWorld world, Duration span)
    {
        int before = Commands(world).Length;
        world.RunFor(span);
        return Commands(world).Length - before;
    }

    private sealed class IdleClient : ISimCaller
    {
        public void Act(SimWorld world, int server, Prng random) { }
    }
}
