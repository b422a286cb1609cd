using System.Collections.Concurrent;
using System.Diagnostics;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>
/// Tests the liveness property of both engines: faults that leave the leader a responsive majority cause no election and no
/// failed write. The timeouts are the default ones. On real DotNext nodes, each pause of the whole process excuses one change of
/// the leader.
/// </summary>
[TestGroup(TestGroup.Bursty)]
public sealed class LeaderStabilityTests
{
    private const int SyncMilliseconds = 300;

    // A pause of the whole process is a fault without a responsive majority, and DotNext's timers cannot be stopped for it.
    private static readonly TimeSpan _pauseMax = TimeSpan.FromMilliseconds(150);

    [Theory]
    [InlineData("simulator", 30, 500)]
    [InlineData(Engines.Builtin, 1, 30)]
    [InlineData(SimulatedDotNext.Name, 6, 200)]
    [InlineData(Engines.DotNext, 1, 30)]
    [Slow]
    public Task Faults_that_leave_a_responsive_majority_cause_no_election(string target, int quick, int full)
    {
        Gen<int> follower = Gen.Choose(0, 3);
        Gen<FaultStep> fault = Gen.OneOf(
            follower.Select(MoveAway),
            Gen.Constant(FaultStep.ResetConnections()),
            follower.Zip(Gen.Choose(0, 500), static (one, bytes) => OnFollower(
                $"CutStream({one}, {bytes})",
                one,
                (run, server) => FaultStep.CutStream(FaultStep.Leader, server, bytes).Run(run))),
            Gen.Choose(0, 4).Select(server => SlowSync(server, target)),
            Gen.Constant(CrashFirstFollower()),
            Gen.Constant(FaultStep.Heal()));
        Gen<(int, FaultStep[])> schedules = Gen.Elements(3, 3, 5).Zip(fault.ArrayOf(5));

        return Prop.ForAll(schedules.ToArbitrary(), drawn => RunAsync(target, drawn.Item1, drawn.Item2).GetAwaiter().GetResult())
            .CheckAsync(Repeats.Of(quick, full));
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(SimulatedDotNext.Name)]
    [Slow]
    public Task A_distant_follower_takes_over_the_quorum_and_survives_closed_connections(string target) =>
        RunAsync(target, 3, [MoveAway(1), FaultStep.Wait(1_500), CrashFirstFollower(), FaultStep.ResetConnections()]);

    [Theory]
    [ClassData(typeof(Engines))]
    public Task Slow_syncs_on_all_servers_only_delay_writes(string engine) => RunAsync(engine, 3,
    [
        SlowSync(0, engine), SlowSync(1, engine), SlowSync(2, engine),
        FaultStep.SlowSync(FaultStep.Leader, SyncLatencyOf(engine)),
    ]);

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public Task Steady_writes_on_slow_disks_all_succeed(string engine)
    {
        const int Writes = 30;
        ConcurrentQueue<ServerReply?> replies = [];
        FaultStep steadyWrites = new("SteadyWrites()", async run =>
        {
            Enumerable.Range(0, 3).ToList().ForEach(server => run.Cluster.SetSyncLatency(server, SyncLatencyOf(engine)));
            for (int write = 0; write < Writes; write++)
            {
                run.History.Send(run.Resolve(FaultStep.Leader), SumMachine.Add(1), replies.Enqueue);
                await run.WaitAsync(200);
            }

            await run.RequireAsync("a write got no response", () => Task.FromResult(replies.Count == Writes));
        });
        return RunAsync(engine, 3, [steadyWrites], replies);
    }

    // The difference between two readings is the time for which the process was paused.
    private static TimeSpan PausedSoFar() => Stopwatch.GetElapsedTime(0) - RunningTime.Clock.GetElapsedTime(0);

    // On DotNext, a sync outlasts the timeout of its request.
    private static int SyncLatencyOf(string target) =>
        target is Engines.DotNext or SimulatedDotNext.Name ? 3 * SyncMilliseconds : SyncMilliseconds;

    // A leader yields to faster followers if its sync takes an election timeout, so its latency stays well below that.
    private static FaultStep SlowSync(int server, string target) => new($"SlowSync({server})", run =>
    {
        bool leads = run.Resolve(server) == run.Resolve(FaultStep.Leader);
        return FaultStep.SlowSync(server, leads ? SyncMilliseconds : SyncLatencyOf(target)).Run(run);
    });

    private static FaultStep MoveAway(int follower) => OnFollower($"MoveAway({follower})", follower, static (run, server) =>
    {
        Enumerable.Range(0, run.Cluster.Count).ToList().ForEach(other => run.SetLatency(server, other, 75));
        return Task.CompletedTask;
    });

    private static FaultStep CrashFirstFollower() =>
        OnFollower("CrashFirstFollower()", 0, static (run, server) => run.CrashAsync(server));

    private static FaultStep OnFollower(string code, int follower, Func<ScheduleRun, int, Task> action) => new(code, run =>
        action(run, (run.Resolve(FaultStep.Leader) + 1 + (follower % (run.Cluster.Count - 1))) % run.Cluster.Count));

    private static Task RunAsync(string target, int servers, FaultStep[] faults, IEnumerable<ServerReply?>? replies = null)
    {
        (int Leader, Term Term, TimeSpan Paused) start = default;
        FaultStep begin = new("Begin()", async run =>
        {
            TimeSpan paused = PausedSoFar();
            await run.RequireAsync("the servers did not become healthy", async () =>
                await run.GetHealthAsync() is { Healthy: true } state && state.Voters.Count == servers);
            int leader = run.Resolve(FaultStep.Leader);
            start = (leader, run.Cluster.StateOf(leader).Term, paused);
        });
        FaultStep check = new("Check()", async run =>
        {
            ServerReply? reply = await run.RequestAsync(start.Leader, SumMachine.Add(1), 30_000);
            await run.WaitAsync(300);

            // Read first, so that every pause that can have changed these is measured.
            (int? Leader, Term Term) current = (run.Cluster.Leader, run.Cluster.StateOf(start.Leader).Term);
            if (current == (start.Leader, start.Term))
            {
                AssertEach([reply, .. replies ?? []], static one => Assert.IsType<CommandReply>(one));
                return;
            }

            bool isExcused = target is Engines.DotNext && PausedSoFar() - start.Paused > _pauseMax;
            Assert.True(isExcused, $"the leader and its term have changed from {(start.Leader, start.Term)} to {current}");

            // The faults so far were chosen to spare the former leader. The remaining ones must not depose the next.
            await FaultStep.Heal().Run(run);
            await Task.WhenAll(Enumerable.Range(0, servers).Select(run.StartAsync));
            await begin.Run(run);
        });
        FaultTest<SumMachine> test = new(static () => new())
        {
            Target = target switch
            {
                Engines.Builtin => FaultTarget.Builtin(TestTransports.Loopback),
                Engines.DotNext => FaultTarget.DotNext(TestTransports.Loopback),
                SimulatedDotNext.Name => SimulatedDotNext.Target,
                _ => FaultTarget.Simulator,
            },
            Configure = options =>
            {
                RaftServerOptions defaults = new();
                options.ElectionTimeout = defaults.ElectionTimeout;
                options.HeartbeatInterval = defaults.HeartbeatInterval;
                options.RequestTimeout = defaults.RequestTimeout;
                options.FailureTimeout = defaults.FailureTimeout;

                // A snapshot adds several syncs, and a built-in leader steps down if its disk is an election timeout behind.
                options.SnapshotEntries = defaults.SnapshotEntries;
                options.SystemTime = RunningTime.Clock;
                TestBed.KeepDeadServers(options);
            },
        };
        return test.RunAsync(new(servers, seed: 1, [begin, .. faults.SelectMany(fault => new[] { fault, check })]));
    }
}
