using FsCheck;
using Polly;
using Polly.Timeout;
using RaftSim.Runtime;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the simulator runs Polly and real leader jobs deterministically.</summary>
public sealed class UserCodeTests
{
    private readonly FaultTest<Cashbook> _test = new(() => new());

    // The timeout cancels the backoff, after which .NET continues on the thread pool, some microseconds later.
    [Fact]
    public async Task A_timeout_during_a_backoff_takes_its_virtual_time()
    {
        List<int> waits = [];
        _test.WithClient(client => client, async (client, booking) =>
        {
            using CancellationTokenSource outer = new(TimeSpan.FromSeconds(30), client.Time);
            long start = client.Time.GetTimestamp();
            await TimeOutInBackoffAsync(client.Time);
            waits.Add((int)client.Time.GetElapsedTime(start).TotalMilliseconds);
            return await client.Session.ApplyAsync(booking, outer.Token);
        });
        FaultStep[] steps = [.. Enumerable.Repeat(_test.Command(new Credit(1)), 10)];

        await _test.RunAsync(new(3, 1, [FaultStep.Clients(steps, steps, steps)]));

        Assert.Equal(Enumerable.Repeat(30, 30), waits);
        Assert.Equal(30, _test.Coverage.CommandsApplied);
    }

    // A callback that schedules its own next call relies on this to end.
    [Fact]
    public async Task A_disposed_timer_cannot_be_started_again()
    {
        List<string> calls = [];
        _test.WithClient(client => client, async (client, booking) =>
        {
            TimeSpan never = Timeout.InfiniteTimeSpan;
            ITimer timer = client.Time.CreateTimer(_ => calls.Add("fired"), null, never, never);
            await timer.DisposeAsync();
            calls.Add(timer.Change(TimeSpan.Zero, never) ? "changed" : "refused");
            return await client.Session.ApplyAsync(booking);
        });

        await _test.RunAsync(new(3, 1, [FaultStep.Clients([_test.Command(new Credit(1))])]));

        Assert.Equal(["refused"], calls);
    }

    [Fact]
    public async Task A_job_runs_on_each_leader_until_it_is_cancelled()
    {
        List<Tenure> tenures = [];
        _test.WithLeaderJob(_ => new Job(async (tenure, token) =>
        {
            Assert.True(tenure.IsCurrent);
            tenures.Add(tenure);
            await Task.Delay(Timeout.InfiniteTimeSpan, token);
        }));

        await _test.RunAsync(new(3, 1, [FaultStep.Wait(500), FaultStep.Crash(FaultStep.Leader), FaultStep.Wait(2_000)]));

        Assert.Equal(2, tenures.DistinctBy(tenure => tenure.Server).Count());
        Assert.True(tenures[1].FencingNumber > tenures[0].FencingNumber);
        Assert.DoesNotContain(tenures, tenure => tenure.IsCurrent);
    }

    [Fact]
    public async Task A_periodic_job_survives_timeouts_and_is_restarted_after_a_lost_response()
    {
        List<ulong> tokens = [];
        _test.WithLeaderJob(client => new Job(async (tenure, token) =>
        {
            using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(100), client.Time);
            while (await timer.WaitForNextTickAsync(token))
            {
                await TimeOutInBackoffAsync(client.Time);
                tokens.Add(tenure.FencingNumber);
                await client.Raft.ApplyAsync(new Credit(1), token);
            }
        }));

        await _test.RunAsync(new(3, 1, [FaultStep.DelayJob(10), FaultStep.Wait(4_000)]));

        Assert.Equal([7, 7], tokens.CountBy(token => token).Take(2).Select(run => run.Value));
    }

    [Fact]
    [Extended]
    public async Task Code_that_continues_on_the_thread_pool_replays_exactly_on_DotNext()
    {
        List<long> returns = await RunAsync();

        Assert.Equal(30, returns.Count);
        Assert.Equal(returns, await RunAsync());

        static async Task<List<long>> RunAsync()
        {
            List<long> returns = [];
            FaultTest<Cashbook> test = new(() => new()) { Target = FaultTarget.Simulated(SimEngine.DotNext) };
            test.WithClient(client => client, async (client, booking) =>
            {
                await TimeOutInBackoffAsync(client.Time);
                Receipt receipt = await client.Session.ApplyAsync(booking);
                returns.Add(client.Time.GetTimestamp());
                return receipt;
            });
            FaultStep[] steps = [.. Enumerable.Repeat(test.Command(new Credit(1)), 10)];
            await test.RunAsync(new(3, 1, [FaultStep.Clients(steps, steps, steps)]));
            return returns;
        }
    }

    [Fact]
    public async Task A_job_that_throws_fails_the_test()
    {
        _test.WithLeaderJob(_ => new Job((_, _) => throw new KeyNotFoundException()));

        FaultTestException failure =
            await Assert.ThrowsAsync<FaultTestException>(() => _test.RunAsync(new(3, 1, [FaultStep.Wait(500)])));

        Assert.Matches("the leader job threw: .*KeyNotFoundException", failure.Message);
    }

    [Fact]
    public void A_job_that_sends_nothing_does_not_pass()
    {
        _test.WithLeaderJob(client => new Job(async (_, token) =>
        {
            using PeriodicTimer timer = new(TimeSpan.FromHours(1), client.Time);
            await timer.WaitForNextTickAsync(token);
        }));

        Exception failure = Assert.ThrowsAny<Exception>(() => _test.ToProperty().Check(Property.Config));

        Assert.Contains("A leader job sent no request", failure.Message, StringComparison.Ordinal);
    }

    private static Task<TimeoutRejectedException> TimeOutInBackoffAsync(TimeProvider time)
    {
        ResiliencePipeline pipeline = new ResiliencePipelineBuilder { TimeProvider = time }
            .AddTimeout(TimeSpan.FromMilliseconds(30)).AddRetry(new() { Delay = TimeSpan.FromSeconds(1) }).Build();
        return Assert.ThrowsAsync<TimeoutRejectedException>(
            () => pipeline.ExecuteAsync(_ => ValueTask.FromException(new IOException())).AsTask());
    }

    private sealed class Job(Func<Tenure, CancellationToken, Task> run) : ILeaderJob
    {
        public Task RunAsync(Tenure tenure, CancellationToken cancellationToken) => run(tenure, cancellationToken);
    }
}
