using System.Buffers;
using System.Text;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the clients of a fault test on the simulator: their code, their requests and their model.</summary>
public sealed class FaultClientTests
{
    private static readonly FaultStep _add = FaultStep.Command("add");

    private static readonly SequentialModel _counter =
        SequentialModel.Of(0, command: static (count, _) => (count + 1, $"{count + 1}"));

    // Responses are lost, so some commands are applied without their clients knowing.
    private static readonly FaultSchedule _lossy = new(3, 5,
    [
        FaultStep.Loss(20), FaultStep.Clients([.. Enumerable.Range(0, 3).Select(static server => Repeat(_add.Via(server), 20))]),
        FaultStep.Wait(300), FaultStep.Restart(FaultStep.Leader), FaultStep.Wait(700), FaultStep.PowerLoss(),
    ]);

    [Fact]
    public Task Exactly_the_listed_commands_are_sent_and_all_are_in_Requests() => new FaultTest<Counter>(() => new())
    {
        Model = _counter,
        AfterHealing = static cluster =>
        {
            int CountOf(RequestOutcome outcome) => cluster.Requests.Count(request => request.Outcome == outcome);
            Assert.Equal(60, cluster.Requests.Count);
            Assert.NotEqual(0, CountOf(RequestOutcome.Unknown));
            Assert.InRange(
                cluster.StateMachines[0].Count, CountOf(RequestOutcome.Succeeded), 60 - CountOf(RequestOutcome.Failed));
        },
    }.RunAsync(_lossy);

    [Fact]
    public async Task Sessions_delays_and_timeouts_are_deterministic()
    {
        Assert.Equal(await RunAsync(), await RunAsync());

        static async Task<List<string>> RunAsync()
        {
            List<string> trace = [];
            await new FaultTest<Counter>(() => new())
            {
                Model = _counter,
                Client = async (client, operation) =>
                {
                    using CancellationTokenSource timeout = new(TimeSpan.FromMinutes(1), client.Time);
                    await TimerAsync(TimeSpan.FromMilliseconds(3), client.Time).ConfigureAwait(false);
                    await using Runtime.ClientSession session = await client.Raft.OpenSessionAsync();
                    string result = Encoding.UTF8.GetString((await session.ApplyAsync(Bytes(operation), timeout.Token)).Span);
                    trace.Add($"{client.Number} {client.Time.GetTimestamp()} {result}");
                    return result;
                },
                AfterHealing = static cluster => Assert.Equal((60, 60), (cluster.Requests.Count, cluster.StateMachines[0].Count)),
            }.RunAsync(_lossy);
            return trace;
        }
    }

    [Fact]
    public Task A_cancelled_call_has_an_unknown_outcome() => new FaultTest<Counter>(() => new())
    {
        Model = _counter,
        Client = static async (client, operation) =>
        {
            using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(client.Number == 1 ? 1 : 100), client.Time);
            return Encoding.UTF8.GetString((await client.Raft.ApplyAsync(Bytes(operation), timeout.Token)).Span);
        },
        AfterHealing = static cluster => Assert.Equal(2, cluster.StateMachines[0].Count),
    }.RunAsync(new(3, 1, [_add, _add]));

    [Fact]
    public Task Retries_and_timeouts_work_while_no_server_runs() => new FaultTest<Counter>(() => new())
    {
        Client = static async (client, operation) =>
        {
            Runtime.ClientSession session = await client.GetSessionAsync();
            await TimerAsync(TimeSpan.FromMilliseconds(500), client.Time);
            using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(500), client.Time);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => session.ApplyAsync(Bytes(operation), timeout.Token));
            while (await Record.ExceptionAsync(() => client.Raft.QueryAsync(default)) is not null)
            {
                // No backoff.
            }

            return "";
        },
    }.RunAsync(new(3, 1, [_add, FaultStep.Crash(0), FaultStep.Crash(1), FaultStep.Crash(2), FaultStep.Wait(1_500)]));

    [Theory]
    [Extended]
    [InlineData(false)]
    [InlineData(true)]
    public void Twenty_schedules_find_a_blind_retry_and_a_timeout_that_is_taken_for_a_failure(bool hasTimeout)
    {
        FaultTest<Counter> test = new(() => new())
        {
            Schedules = { Commands = Gen.Constant(Bytes("add")) },
            Model = _counter,
            Client = async (client, operation) =>
            {
                using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(hasTimeout ? 1 : 3_600), client.Time);
                try
                {
                    return Encoding.UTF8.GetString((await client.Raft.ApplyAsync(Bytes(operation), timeout.Token)).Span);
                }
                catch (Exception e) when (hasTimeout ? e is OperationCanceledException : e is Runtime.RaftRequestException)
                {
                    return Encoding.UTF8.GetString((await client.Raft.ApplyAsync(Bytes(operation))).Span);
                }
            },
        };

        for (ulong seed = 1; seed <= (ulong)Repeats.Of(quick: 1, full: 10); seed++)
        {
            Config config = Property.Config.WithMaxTest(20).WithReplay(seed, 7);
            Exception failure = Assert.ThrowsAny<Exception>(() => test.ToProperty().Check(config));
            Assert.Contains("is not linearizable", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_model_that_sees_no_result_does_not_pass()
    {
        FaultTest<NoStateMachine> test = new(() => new()) { Model = _counter };

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(
            () => test.RunAsync(new(3, 1, [FaultStep.Clients(Repeat(FaultStep.Query("count"), 10))])));

        Assert.Contains("every query was refused; \"count\": ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Weights_decide_on_clients_and_disk_faults()
    {
        FaultScheduleGenerator withoutCrashes = new() { Weights = { [FaultStepKind.Crash] = 0 } };
        FaultScheduleGenerator named = new FaultScheduleGenerator { Commands = Gen.Constant(Bytes("add")) }
            .Only(FaultStepKind.Clients, FaultStepKind.PowerLoss);

        Assert.DoesNotContain(FaultStepKind.PowerLoss, KindsOf(withoutCrashes));
        Assert.Equal([FaultStepKind.Clients, FaultStepKind.PowerLoss], KindsOf(named));

        static FaultStepKind[] KindsOf(FaultScheduleGenerator schedules) =>
        [
            .. schedules.ToArbitrary().Generator.Sample(50, new Rnd(1, 7), 10)
                .SelectMany(static schedule => schedule.Steps, static (_, step) => step.Kind).Distinct().Order(),
        ];
    }

    [Fact]
    public async Task Client_code_that_throws_fails_the_test()
    {
        FaultTest<Counter> test = new(() => new()) { Client = static (_, _) => throw new InvalidOperationException() };

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [_add])));

        Assert.Contains(
            "the client code threw for \"add\": System.InvalidOperationException", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_illegal_history_is_shown_up_to_its_first_wrong_result()
    {
        FaultTest<Counter> test = new(() => new() { SkipsAt = 2 }) { Model = SequentialModel.From(new CounterModel()) };

        FaultTestException failure =
            await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [FaultStep.Clients(Repeat(_add, 9))])));

        Assert.Matches("""result\n  1 .+s +"add" +"1"\n  1 .+s +"add" +"3"\nIn the order of the log""", failure.Message);
    }

    // Every order of the concurrent commands is another state, and none explains the query.
    [Fact]
    [Extended]
    public async Task An_undecided_history_does_not_pass()
    {
        FaultTest<Counter> test = new(() => new())
        {
            Model = SequentialModel.Of("", static (state, command) => (state + command, null), static (_, _) => "never"),
        };
        FaultStep[][] clients = [.. "abcdefghijkl".Select(static letter => (FaultStep[])[FaultStep.Command($"{letter}")])];

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(
            () => test.RunAsync(new(3, 1, [FaultStep.Clients(clients), FaultStep.Query("count")])));

        Assert.Contains("undecided", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_has_no_faults_among_its_steps() => Assert.StartsWith(
        "FaultStep.Crash(0): a client has only commands, queries and waits",
        Assert.Throws<ArgumentException>(static () => FaultStep.Clients([FaultStep.Crash(0)])).Message, StringComparison.Ordinal);

    private static FaultStep[] Repeat(FaultStep step, int count) => [.. Enumerable.Repeat(step, count)];

    private static async Task TimerAsync(TimeSpan delay, TimeProvider time) =>
        await new TaskCompletionSource().Task.WaitAsync(delay, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private sealed class Counter : SimpleStateMachine
    {
        public int Count { get; private set; }

        public int SkipsAt { get; init; }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            Count += Count + 1 == SkipsAt ? 2 : 1;
            Query(default, result);
        }

        public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => result.Write(Bytes($"{Count}"));

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(Count));

        protected override void Load(ReadOnlyMemory<byte> state) => Count = BitConverter.ToInt32(state.Span);
    }

    private sealed class CounterModel : ISequentialModel<int, ClientRequest>
    {
        public int Initial => 0;

        public bool TryApply(int state, ClientRequest operation, out int after)
        {
            after = state + 1;
            return operation.Outcome == RequestOutcome.Unknown || operation.Result.Span.SequenceEqual(Bytes($"{after}"));
        }
    }
}
