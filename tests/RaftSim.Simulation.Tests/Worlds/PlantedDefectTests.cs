using System.Collections.ObjectModel;
using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the violations that the world itself reports. Each is caused by a defect that no server has.</summary>
public sealed class PlantedDefectTests
{
    // A server that gives up although its disk should have no fault is detected. Here a bit of its disk is
    // changed without the world's knowledge.
    [Fact]
    public void A_server_that_stops_without_a_cause_is_detected()
    {
        SimWorld world = new(seed: 621);
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(2));
        world.Crash(0, SimDiskCrash.KeepAll);
        SimDisk disk = world.Servers[0].Disk;
        disk.FlipBit(disk.Files[^1], 0, 0);
        Assert.StartsWith("server 0 stopped with an error: ", FailureOf("no-fatal", () =>
        {
            world.Restart(0);
            world.RunFor(Duration.Seconds(5));
        }), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_answer_without_a_request_is_detected(bool isSecond)
    {
        SimWorld world = new(seed: 622);
        int leader = world.AwaitLeader();
        SimRequest made = world.Begin(leader, "a command");
        if (isSecond)
        {
            made.Reply = new ErrorReply(ServerErrorKind.NoLeader, "forged");
        }
        else
        {
            ((List<SimRequest>)world.Requests).Clear();
        }

        string why = FailureOf("one-answer", () => world.RunFor(Duration.Seconds(2)));
        Assert.Contains(isSecond ? "answered request 0 twice" : "answered request 0, which it never received", why,
            StringComparison.Ordinal);
    }

    // A new leader that reports healthy servers as unhealthy is detected. Here the reports of the servers do not
    // reach it in time. A world without this defect passes.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_false_alarm_is_detected(bool isLate)
    {
        SimWorld world = new(seed: 625);
        int leader = world.AwaitLeader();
        if (!isLate)
        {
            new FalseAlarmCheck(world.Parts).Check();
            return;
        }

        world.Network.Rule = (_, to, envelope) => to != leader && envelope.Message.Kind == ServerMessageKind.StatsReply
            ? Verdict.Drop
            : Verdict.Keep;
        string why = FailureOf("false-alarms", new FalseAlarmCheck(world.Parts).Check);
        Assert.StartsWith($"leadership moved from server {leader} ", why, StringComparison.Ordinal);
    }

    // The old leader's state is up to 2 s old, so it may not show a fault whose effect outlasts it.
    [Theory]
    [InlineData(FaultKind.FullDisk)]
    [InlineData(FaultKind.StalledDisk)]
    public void The_check_for_false_alarms_waits_until_every_disk_has_recovered(FaultKind fault)
    {
        SimOptions shortSegments = new() { Configure = static (_, options) => options with { SegmentBytes = 4_096 } };
        for (int millis = 0; millis < 7_000; millis += 500)
        {
            SimWorld world = new(seed: 626, servers: 3, shortSegments);
            int leader = world.AwaitLeader();
            int follower = world.Next(leader);
            world.RunFor(Duration.Seconds(5));
            world.FillDisk(follower, isFull: fault == FaultKind.FullDisk);
            if (fault == FaultKind.StalledDisk)
            {
                world.StallDisk(follower, Duration.Seconds(7));
            }

            world.Commit(leader, new string('x', 20_000));
            world.RunFor(Duration.Milliseconds(millis));
            world.FillDisk(follower, isFull: false);

            FalseAlarmCheck check = new(world.Parts);
            check.Check();

            Assert.True(check.HasChecked);
        }
    }

    [Fact]
    public void Virtual_time_that_stops_advancing_is_detected()
    {
        SimWorld world = new(seed: 623);
        world.AwaitLeader();
        for (int i = 0; i <= 100_001; i++)
        {
            world.Parts.Timeline.Schedule(world.Now.Nanos, SimEventKind.Restart);
        }

        FailureOf("time-passes", () => world.RunFor(Duration.Seconds(1)));
    }

    // A session that disappears while it is in use is detected. Here the time by which sessions expire jumps
    // forward on every server.
    [Fact]
    public void A_session_that_ends_too_soon_is_detected()
    {
        SimWorld world = new(seed: 624);
        int leader = world.AwaitLeader();
        SessionClient client = new(world.Parts);
        Draw draw = Draw.Of(624, RandomStream.Workload);
        Act(1);
        Act(2);
        SessionUse leap = new(SessionVerb.Keep, default, default, Duration.Seconds(3_600));
        for (int server = 0; server < 3; server++)
        {
            world.Node(server).State.Apply(new SessionCommand(leap, default) { Id = default, Time = default });
        }

        string why = FailureOf("sessions-last", () =>
        {
            for (ulong i = 3; i < 40; i++)
            {
                Act(i);
            }
        });
        Assert.Contains("after its last use", why, StringComparison.Ordinal);

        void Act(ulong number)
        {
            client.Act(draw.At(number), leader, () => Encoding.UTF8.GetBytes($"command {number}"));
            world.RunFor(Duration.Milliseconds(20));
        }
    }

    // A server through which no command succeeds is detected. Here it is still isolated.
    [Fact]
    public void A_server_that_serves_no_command_is_detected()
    {
        SimWorld world = new(seed: 625, options: new SimOptions { Configure = Keep });
        int leader = world.AwaitLeader();
        int cut = world.Next(leader);
        world.Isolate(cut);
        Assert.StartsWith($"no command succeeded through server {cut} within ", LivenessFailure(world), StringComparison.Ordinal);
    }

    // A request that is never answered is detected. Here it was never sent to a server.
    [Fact]
    public void A_request_without_an_answer_is_detected()
    {
        SimWorld world = new(seed: 626);
        world.AwaitLeader();
        ((List<SimRequest>)world.Requests).Add(new SimRequest(0, 0, 1, new GetAutopilotHealthRequest(), world.Now));
        Assert.Contains("a request has no reply", LivenessFailure(world), StringComparison.Ordinal);
    }

    // A server that does not get its vote back is detected. Here the leader never learns that it has caught up.
    [Fact]
    public void A_server_without_its_vote_is_detected()
    {
        SimWorld world = new(seed: 627);
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(20));
        int wiped = world.Next(leader);
        world.Wipe(wiped);
        world.Restart(wiped);
        world.Network.Rule = (from, _, envelope) => from == wiped && envelope.Message.Kind == ServerMessageKind.Raft
            && envelope.Message.Raft.Kind == RaftMessageKind.AppendReply
            ? Verdict.Drop
            : Verdict.Keep;
        Assert.Contains("not every server has exactly the expected servers as voters", LivenessFailure(world));
    }

    // A failed transfer of leadership is detected. Here the request to take over is lost.
    [Fact]
    public void Leadership_that_does_not_move_is_detected()
    {
        SimWorld world = new(seed: 628);
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(20));
        world.Network.Rule = (_, _, envelope) =>
            envelope.Message.Kind == ServerMessageKind.Raft && envelope.Message.Raft.Kind == RaftMessageKind.TimeoutNow
                ? Verdict.Drop
                : Verdict.Keep;
        Assert.StartsWith("leadership did not move in one election within ", LivenessFailure(world), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("one-voter-per-zone", "zone z0 has 2 voters")]
    [InlineData("upgrade-ends", "s0 runs 0.1.0 and still votes")]
    public void An_autopilot_that_does_nothing_is_detected_by_the_final_check(string checker, string why)
    {
        SimWorld world = WithIdleAutopilot(isZones: checker == "one-voter-per-zone");

        // AutopilotLiveness would fail first.
        world.Checkers.Find<HealthAccuracy>()!.OnValidated = null;
        Violation violation = Assert.IsType<Violation>(world.Run(Duration.Seconds(5)).Violation);
        Assert.Equal(checker, violation.Checker);
        Assert.Matches($"after all faults ended, .*{why}", violation.Explanation);
    }

    [Theory]
    [InlineData("one-voter-per-zone")]
    [InlineData("upgrade-ends")]
    public void An_autopilot_that_does_nothing_is_detected_after_one_round(string checker)
    {
        SimWorld world = WithIdleAutopilot(isZones: checker == "one-voter-per-zone");
        Assert.Matches("did nothing for", FailureOf(checker, () => world.RunFor(Duration.Seconds(60))));
    }

    private static SimWorld WithIdleAutopilot(bool isZones)
    {
        SimWorld world = new(seed: 629, servers: 6, new SimOptions
        {
            Configure = (server, options) => options with
            {
                AutopilotReconcileInterval = Duration.Seconds(86_400),
                Version = server == 0 || isZones ? "0.1.0" : "0.2.0",
                Meta = new ReadOnlyDictionary<string, string>(new SortedDictionary<string, string>(StringComparer.Ordinal)
                {
                    [ServerTraits.ZoneTag] = $"z{server % 3}",
                }),
                InitialAutopilot = options.InitialAutopilot with { EnableRedundancyZones = isZones },
            },
        });

        // The checkers must not know that autopilot never runs.
        Array.ForEach(world.Servers, one => one.Options = one.Options with { AutopilotReconcileInterval = Duration.Seconds(10) });
        return world;
    }

    // Keeps dead servers in the configuration.
    private static ServerOptions Keep(int server, ServerOptions options) => options with
    {
        InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
    };

    private static string LivenessFailure(SimWorld world) => FailureOf("liveness", world.Runner.NewLiveness().Check);

    private static string FailureOf(string checker, Action action)
    {
        Violation violation = Assert.Throws<SimulationFailedException>(action).Result!.Violation!;
        Assert.Equal(checker, violation.Checker);
        return violation.Explanation;
    }
}
