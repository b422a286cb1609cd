using FsCheck.Fluent;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>States the core guarantees as properties, each on the simulator and on real nodes of both engines.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class GuaranteeScheduleTests
{
    private const string Simulator = "simulator";

    private static readonly FaultStepKind[] _faults =
    [
        FaultStepKind.Wait, FaultStepKind.Crash, FaultStepKind.Restart, FaultStepKind.Pause, FaultStepKind.Partition,
        FaultStepKind.Block, FaultStepKind.Latency, FaultStepKind.Loss, FaultStepKind.Heal, FaultStepKind.TransferLeadership,
        FaultStepKind.CutStream, FaultStepKind.RefuseConnections, FaultStepKind.ResetConnections, FaultStepKind.SlowSync,
        FaultStepKind.HealMajority,
    ];

    public static TheoryData<string> Targets => [Simulator, Engines.Builtin, Engines.DotNext];

    [Theory]
    [MemberData(nameof(Targets))]
    public Task Check_and_set_of_the_autopilot_configuration_is_linearizable(string target) =>
        CheckAsync(target, async schedule =>
    {
        ConfigurationHistory history = new();
        FaultStep race = new("Race()", history.RaceAsync);
        FaultStep first = new("FirstRace()", run => run.RequireAsync("no read succeeded", () => history.RaceAsync(run)));
        await NewTest(target)
            .RunAsync(Rewrite(schedule, [first, .. schedule.Steps.SelectMany(step => (FaultStep[])[step, race])]));
        history.RequireLinearizable();
    });

    [Theory]
    [MemberData(nameof(Targets))]
    public Task Dead_servers_are_pruned_but_never_below_MinQuorum_or_a_quorum(string target) => CheckAsync(target, schedule =>
    {
        int minQuorum = (int)(schedule.Seed % (ulong)(schedule.Servers + 1));
        FaultTest test = new()
        {
            Target = TargetOf(target),
            Configure = options => options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = (ulong)minQuorum },

            // Two voters cannot lose one without losing their quorum.
            AfterEachStep = cluster => AssertEach(
                cluster.Servers, server => Assert.InRange(server.Voters.Count, Math.Max(minQuorum, 2), schedule.Servers)),
        };
        return test.RunAsync(Rewrite(schedule, [.. schedule.Steps, new("KillMinority()", async run =>
        {
            await new ConvergenceCheck(run).ConvergeAsync();
            int[] dead = [.. Enumerable.Range(0, (schedule.Servers - 1) / 2)];
            await Task.WhenAll(dead.Select(run.CrashAsync));
            await run.RequireAsync("the dead servers were not pruned", async () =>
                (await run.GetHealthAsync())?.Voters.Count == Math.Max(minQuorum, schedule.Servers - dead.Length));
        })]));
    });

    // While the schedule's crashed servers are still down, exactly as many more may fail as autopilot reports.
    [Theory]
    [MemberData(nameof(Targets))]
    public Task The_reported_failure_tolerance_is_true(string target) => CheckAsync(target, schedule =>
        NewTest(target, TestBed.KeepDeadServers).RunAsync(
            Rewrite(schedule, [.. schedule.Steps, new("SpendTolerance()", async run =>
            {
                int[] dead = [.. Enumerable.Range(0, schedule.Servers).Where(server => !run.Cluster.IsRunning(server))];
                dead = [.. dead.Take((schedule.Servers - 1) / 2)];
                await new ConvergenceCheck(run).ConvergeAsync();
                await Task.WhenAll(dead.Select(run.CrashAsync));
                AutopilotState? health = null;
                await run.RequireAsync("autopilot did not report the dead servers", async () =>
                    (health = await run.GetHealthAsync()) is not null && Enumerable.Range(0, schedule.Servers).All(server =>
                        health.Find(run.Cluster.StateOf(server).Id)?.Health.Healthy == run.Cluster.IsRunning(server)));

                await Task.WhenAll(run.Members[..health!.FailureTolerance].Select(run.CrashAsync));
                await run.RequireAsync(
                    "the tolerated failures stopped the cluster", () => run.IsServingAsync(run.Resolve(FaultStep.Leader)));
                await run.CrashAsync(run.Members[0]);
                Assert.False(
                    await run.IsServingAsync(run.Resolve(FaultStep.Leader)), "one more failure was tolerated than reported");
            })])));

    [Theory]
    [MemberData(nameof(Targets))]
    [Vetted]
    public Task All_servers_converge_on_one_configuration(string target) => new FaultTest
    {
        Target = TargetOf(target),
        Configure = UseRunningTime,
        Schedules =
        {
            StepsMax = 12,
            Commands = Gen.Constant("x"u8.ToArray()),
            Weights = { [FaultStepKind.Command] = 2, [FaultStepKind.Join] = 3, [FaultStepKind.Leave] = 3 },
        },
        AfterHealing = static cluster =>
        {
            // Only on real nodes can a slow machine cause a further election.
            ServerView leader = cluster.Leader ?? cluster.Servers.MaxBy(static server => server.Term)!;
            AssertEach(leader.Voters, voter => Assert.Equal(leader.Voters, cluster.Servers[voter].Voters));
        },
    }.ToProperty().CheckAsync(CountFor(target));

    // s2 is pruned before it learns of s3, which is the only member in the end. So s2 cannot return.
    [Fact]
    [Vetted]
    public Task A_pruned_server_that_knows_no_member_is_not_awaited() => new FaultTest
    {
        AfterHealing = static cluster => Assert.Equal([3], cluster.Leader!.Voters),
    }.RunAsync(new FaultSchedule(servers: 3, seed: 495951,
    [
        FaultStep.Crash(2), FaultStep.Join(), FaultStep.Leave(FaultStep.Leader), FaultStep.Wait(1500), FaultStep.Leave(1),
    ]));

    private static FaultTarget TargetOf(string name) => name switch
    {
        Simulator => FaultTarget.Simulator,
        Engines.Builtin => FaultTarget.Builtin(TestTransports.Tcp),
        _ => FaultTarget.DotNext(TestTransports.WebSockets),
    };

    private static int CountFor(string target) =>
        target is Simulator ? Repeats.Of(quick: 20, full: 1_000) : Repeats.Of(quick: 2, full: 60);

    private static void UseRunningTime(RaftServerOptions options) => options.SystemTime = RunningTime.Clock;

    private static FaultTest NewTest(string target, Action<RaftServerOptions>? configure = null) =>
        new() { Target = TargetOf(target), Configure = configure + UseRunningTime };

    private static FaultSchedule Rewrite(FaultSchedule schedule, FaultStep[] steps) =>
        new(schedule.Servers, schedule.Seed, steps);

    private static Task CheckAsync(string target, Func<FaultSchedule, Task> check) =>
        Prop.ForAll(new FaultScheduleGenerator { StepsMax = 8 }.Only(_faults).ToArbitrary(), check).CheckAsync(CountFor(target));

    // A read of MaxTrailingLogs, or a check-and-set of it. Each value is written once, so it stands for its ModifyIndex.
    private readonly record struct Operation(ulong Seen, ulong? Written = null, bool? IsApplied = null);

    private sealed class ConfigurationHistory : ISequentialModel<ulong, Operation>
    {
        private readonly List<RecordedOperation<Operation>> _operations = [];
        private long _clock;
        private ulong _lastValue = 1_000;

        public ulong Initial => AutopilotConfig.Default.MaxTrailingLogs;

        public bool TryApply(ulong state, Operation operation, out ulong after)
        {
            after = state == operation.Seen ? operation.Written ?? state : state;
            return operation.Written is null ? state == operation.Seen : operation.IsApplied != (state != operation.Seen);
        }

        public bool IsReadOnly(Operation operation) => operation.Written is null || operation.IsApplied == false;

        // One server reads the configuration, and all servers try to change it from that version at the same time.
        // Returns whether the read has succeeded.
        public async Task<bool> RaceAsync(ScheduleRun run)
        {
            long calledAt = Interlocked.Increment(ref _clock);
            int reader = run.Resolve((int)calledAt);
            if (await run.RequestAsync(reader, new GetAutopilotConfigRequest(Stale: false)) is not AutopilotConfigReply read)
            {
                return false;
            }

            Add(new(new(read.Config.MaxTrailingLogs), calledAt, Interlocked.Increment(ref _clock)));
            for (int server = 0; server < run.Cluster.Count; server++)
            {
                RecordedOperation<Operation> sent =
                    new(new(read.Config.MaxTrailingLogs, ++_lastValue), Interlocked.Increment(ref _clock), null);
                int position = Add(sent);
                SetAutopilotConfigRequest request =
                    new(read.Config with { MaxTrailingLogs = _lastValue }, read.ModifyIndex.Value);
                run.Cluster.Send(server, request, reply => Complete(position, reply));
            }

            return true;
        }

        public void RequireLinearizable()
        {
            lock (_operations)
            {
                Assert.NotEmpty(_operations);
                HistoryVerdict verdict = HistorySearch.Judge(this, _operations);
                Assert.True(verdict.IsLinearizable, $"{verdict}: {string.Join('\n', _operations)}");
            }
        }

        private int Add(RecordedOperation<Operation> operation)
        {
            lock (_operations)
            {
                _operations.Add(operation);
                return _operations.Count - 1;
            }
        }

        private void Complete(int position, ServerReply reply)
        {
            lock (_operations)
            {
                RecordedOperation<Operation> sent = _operations[position];
                _operations[position] = reply switch
                {
                    SetAutopilotConfigReply set =>
                        new(sent.Operation with { IsApplied = set.Applied }, sent.CalledAt, Interlocked.Increment(ref _clock)),
                    ErrorReply { Kind: ServerErrorKind.OutcomeUnknown } => sent,

                    // It was not carried out: a write from a value that never exists changes nothing.
                    _ => new(new(Seen: 0, Written: 0, IsApplied: false), sent.CalledAt, sent.CalledAt),
                };
            }
        }
    }
}
