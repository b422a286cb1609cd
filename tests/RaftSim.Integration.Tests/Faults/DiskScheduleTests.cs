using FsCheck.Fluent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests real nodes of both engines on disks that lose power, fail, fill and hang, under concurrent clients.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class DiskScheduleTests
{
    public enum SyncBug
    {
        NoSync,
        AcknowledgeBeforeSync,
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public Task No_schedule_of_disk_faults_loses_a_write(string engine)
    {
        FaultTest test = NewTest(engine);
        FaultStepKind[] frequent =
        [
            FaultStepKind.PowerLoss, FaultStepKind.CrashDuringWrite, FaultStepKind.FailDisk, FaultStepKind.FillDisk,
            FaultStepKind.SlowSync, FaultStepKind.Restart, FaultStepKind.Heal, FaultStepKind.HealMajority,
        ];
        Array.ForEach(frequent, kind => test.Schedules.Weights[kind] = 8);
        test.Schedules.Weights[FaultStepKind.Wait] = 25;
        return test.ToProperty().CheckAsync(Repeats.Of(quick: 2, full: 60));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public Task Power_losses_during_writes_lose_no_acknowledged_one(string engine) =>
        NewTest(engine).RunAsync(new(servers: 3, seed: 1, PowerLosses(Repeats.Of(quick: 2, full: 200))));

    [Theory]
    [InlineData(Engines.Builtin, SyncBug.NoSync)]
    [LongData(Engines.Builtin, SyncBug.AcknowledgeBeforeSync)]
    [LongData(Engines.DotNext, SyncBug.NoSync)]
    [InlineData(Engines.DotNext, SyncBug.AcknowledgeBeforeSync)]
    [Slow]
    public async Task Power_losses_find_a_planted_bug(string engine, SyncBug bug)
    {
        FaultTest test = new() { Target = new("nodes with a bug", setup => new BuggyCluster(setup, engine, bug)) };

        // Without any sync, one of three servers nearly always finds its log corrupt, before a check can see the loss.
        int servers = bug == SyncBug.NoSync ? 1 : 3;
        string[] losses = ["was lost", "leader completeness", "has decreased"];
        List<string> others = [];
        for (ulong seed = 1; seed <= 30; seed++)
        {
            Exception? failure = await Record.ExceptionAsync(() => test.RunAsync(new(servers, seed, PowerLosses(10))));
            if (failure?.InnerException is CheckFailedException
                && losses.Any(loss => failure.Message.Contains(loss, StringComparison.Ordinal)))
            {
                return;
            }

            others.Add(failure?.Message ?? "passed");
        }

        Assert.Fail($"no check has found the loss:\n{string.Join('\n', others)}");
    }

    [Theory]
    [InlineData(Engines.Builtin, FaultStepKind.FillDisk)]
    [InlineData(Engines.Builtin, FaultStepKind.SlowSync)]
    [InlineData(Engines.DotNext, FaultStepKind.FillDisk)]
    [InlineData(Engines.DotNext, FaultStepKind.SlowSync)]
    [Slow]
    public Task A_full_or_hung_disk_acknowledges_nothing_until_it_is_healed(string engine, FaultStepKind kind)
    {
        FaultStep fault = kind == FaultStepKind.FillDisk ? FaultStep.FillDisk(0) : FaultStep.SlowSync(0, 60_000);
        FaultStep write = new("Write()", static async run =>
            Assert.False(await run.RequestAsync(0, new ProposeRequest("x"u8.ToArray())) is CommandReply));
        return NewTest(engine).RunAsync(new(servers: 1, seed: 1, [fault, write, FaultStep.Restart(0), write]));
    }

    [Theory]
    [InlineData(Engines.Builtin, FaultStepKind.FillDisk)]
    [InlineData(Engines.Builtin, FaultStepKind.SlowSync)]
    [InlineData(Engines.DotNext, FaultStepKind.FillDisk)]
    [InlineData(Engines.DotNext, FaultStepKind.SlowSync)]
    [Slow]
    public Task A_leader_whose_disk_is_full_or_hangs_is_replaced(string engine, FaultStepKind kind)
    {
        FaultStep replace = new("Replace()", async run =>
        {
            int first = run.Resolve(FaultStep.Leader);
            await (kind == FaultStepKind.FillDisk ? FaultStep.FillDisk(first) : FaultStep.SlowSync(first, 60_000)).Run(run);
            await run.RequireAsync("the leader has stayed", async () =>
                await run.RequestAsync((first + 1) % 3, new ProposeRequest("x"u8.ToArray())) is CommandReply
                && run.Cluster.Leader is >= 0 and var leader && leader != first);
        });
        return NewTest(engine).RunAsync(new(servers: 3, seed: 1, [replace]));
    }

    // A server that does not sync in time is crashed instead.
    [Theory]
    [ClassData(typeof(Engines))]
    public Task A_failed_sync_stops_its_server_without_failing_the_run(string engine) => NewTest(engine).RunAsync(new(1, seed: 1,
    [
        new("FailDisk()", static run => run.RequireAsync("no server stopped at a failed sync", async () =>
        {
            await FaultStep.HealMajority().Run(run);
            await FaultStep.FailDisk(0).Run(run);
            return ((RealCluster)run.Cluster).Nodes.Servers[0].Failure is { } failure
                && failure.Message.Contains("simulated input/output error", StringComparison.Ordinal);
        })),
    ]));

    private static FaultTest NewTest(string engine) => new()
    {
        Target = new($"{engine} nodes", setup => new RealCluster(setup, TestTransports.Loopback, Engines.Of(engine))),
        Schedules = { StepsMax = 16, Commands = Gen.Elements(1, 100, 1_500).Select(static bytes => new byte[bytes]) },
        Configure = static options =>
        {
            // Faults also meet the creation and the deletion of segments.
            options.SegmentBytes = 8 << 10;
            options.SystemTime = RunningTime.Clock;
        },
    };

    private static IEnumerable<FaultStep> PowerLosses(int count)
    {
        // A command spans several sectors, so that it can be torn.
        FaultStep[] client = [.. Enumerable.Repeat(FaultStep.Command(new string('x', 1_200)), 8)];
        FaultStep[] round =
        [
            FaultStep.Clients(client, client, client), FaultStep.Wait(40), FaultStep.PowerLoss(), FaultStep.HealMajority(),
            FaultStep.Heal(),
        ];
        return Enumerable.Repeat(round, count).SelectMany(static steps => steps);
    }

    // Reports the syncs of log segments as complete at once, and executes them never, or before the next operation.
    private sealed class BuggyCluster(ClusterSetup setup, string engine, SyncBug bug)
        : RealCluster(setup, TestTransports.Loopback, Engines.Of(engine))
    {
        protected override void Configure(RaftServerOptions options, int server)
        {
            base.Configure(options, server);
            Func<DiskOp, DiskCompletion?> disk = options.InterceptDisk!;
            DiskOp? skipped = null;
            options.InterceptDisk = op =>
            {
                if (bug == SyncBug.AcknowledgeBeforeSync && skipped is { } sync)
                {
                    skipped = null;
                    disk(sync);
                }

                // Without its first entries, a server would not know its cluster.
                if (op.Kind != DiskOpKind.Sync || !op.File.Name.EndsWith(".seg", StringComparison.Ordinal)
                    || StateOf(server).Applied == LogIndex.Zero)
                {
                    return disk(op);
                }

                skipped = op;
                return new DiskCompletion(op.Ticket, DiskStatus.Ok);
            };
        }
    }
}
