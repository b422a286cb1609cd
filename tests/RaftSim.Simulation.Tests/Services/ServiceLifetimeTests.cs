using System.Buffers;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Polly;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;
using Shop;

namespace RaftSim.Simulation.Tests.Services;

/// <summary>The user's services start and end with their simulated server, and the seed orders their work.</summary>
public sealed class ServiceLifetimeTests
{
    private readonly List<string> _seen = [];

    [Fact]
    public void After_a_crash_no_continuation_timer_or_finally_block_runs()
    {
        SimWorld world = StartTicking();

        world.Crash(0);
        world.RunFor(Duration.Seconds(5));

        Assert.Equal(["start", "tick"], _seen);
    }

    [Fact]
    public void The_finalizer_of_a_timer_does_not_continue_a_crashed_service()
    {
        SimWorld world = WorldOf(Worker.WithTime(async (time, token) =>
        {
            using PeriodicTimer timer = new(TimeSpan.FromSeconds(1), time);
            _seen.Add($"{await timer.WaitForNextTickAsync(token)}");
        }));
        world.RunFor(Duration.Milliseconds(100));
        world.Crash(0);
        world.RunFor(Duration.Seconds(2));
        world.Restart(0);

        GC.Collect();
        GC.WaitForPendingFinalizers();
        world.RunFor(Duration.Seconds(2));

        Assert.Equal(["True"], _seen);
    }

    [Fact]
    public void Each_start_has_a_new_host()
    {
        SimWorld world = StartTicking();

        world.Kill(0);
        world.Restart(0);
        world.RunFor(Duration.Milliseconds(1_500));

        Assert.Equal(["start", "tick", "start", "tick"], _seen);
    }

    [Fact]
    public void A_pause_delays_the_services()
    {
        SimWorld world = StartTicking();

        world.Pause(0, Duration.Seconds(3));
        world.RunFor(Duration.Milliseconds(2_999));
        Assert.Equal(["start", "tick"], _seen);
        world.RunFor(Duration.Milliseconds(10));

        Assert.Equal(["start", "tick", "tick"], _seen);
    }

    [Fact]
    public void A_graceful_stop_cancels_the_services_and_waits_for_them()
    {
        SimWorld world = StartTicking();

        world.Shutdown(0);
        world.RunFor(Duration.Milliseconds(1_900));
        Assert.True(world.IsUp(0));

        Assert.True(world.RunUntil(() => !world.IsUp(0), Duration.Seconds(1)));
        Assert.Equal(["start", "tick", "cancelled", "cleaned up"], _seen);
    }

    [Fact]
    public void A_timeout_fires_at_its_time_beside_other_work()
    {
        TimeSpan elapsed = default;
        SimWorld world = WorldOf(Worker.WithTime(async (time, stopping) =>
        {
            _ = Task.Delay(TimeSpan.FromSeconds(3), time, stopping);
            long start = time.GetTimestamp();
            using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(20), time);
            await using CancellationTokenRegistration fired = timeout.Token.Register(() => elapsed = time.GetElapsedTime(start));
            await Task.Delay(Timeout.InfiniteTimeSpan, time, stopping);
        }));

        world.RunFor(Duration.Seconds(1));

        Assert.Equal(TimeSpan.FromMilliseconds(20), elapsed);
    }

    [Fact]
    public void The_seed_decides_the_order_of_concurrent_work()
    {
        string[] orders = [.. Enumerable.Range(1, 5).Select(static seed => OrderOf((ulong)seed))];

        Assert.Equal(orders, Enumerable.Range(1, 5).Select(static seed => OrderOf((ulong)seed)), StringComparer.Ordinal);
        Assert.Distinct(orders, StringComparer.Ordinal);

        static string OrderOf(ulong seed)
        {
            List<string> steps = [];
            WorldOf(Worker.WithTime((time, token) => MixAsync(steps, time, token)), seed).RunFor(Duration.Seconds(5));
            Assert.Equal(18, steps.Count);
            return string.Join(' ', steps);
        }
    }

    [Fact]
    public void The_registrations_of_production_get_the_simulated_server()
    {
        Order? order = null;
        SimWorld world = WorldOf(services =>
        {
            services.AddRaftStateMachine<OrderBook>().AddRaftServer(static options => options.DataFolder = "never opened", false);
            services.AddSingleton(TimeProvider.System);
            Worker.Of(async (provider, token) =>
            {
                await provider.GetRequiredService<IOperator>().WaitForHealthAsync(static one => one.Healthy, null, token);
                await provider.GetRequiredService<IClientSession<OrderBook>>().ApplyAsync(new Place(1, 5), token);
                await provider.GetRequiredService<IRaftClient<OrderBook>>().ApplyAsync(new Place(2, 6), new("key"), token);
                order = provider.GetRequiredService<OrderBook>().CurrentState.ById[2];
            })(services);
        });

        Assert.True(world.RunUntil(() => order is not null, Duration.Seconds(30)));

        Assert.Equal([1, 2], world.For<OrderBook>().GetState(0).ById.Keys);
    }

    [Theory]
    [InlineData(true, "and with it the server, because Worker threw System.Collections.Generic.KeyNotFoundException")]
    [InlineData(false, "a test has no ServerHost for its services: inject IOperator")]
    public void A_service_that_would_stop_its_application_fails_the_world(bool throws, string message)
    {
        SimWorld world = WorldOf(Worker.Of((provider, _) =>
            throws ? throw new KeyNotFoundException() : provider.GetRequiredService<ServerHost>().Completion));

        Exception failure = Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1)));

        Assert.Contains(message, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_exception_of_a_job_fails_the_world_unless_it_is_expected(bool isExpected)
    {
        SimWorld world = new(seed: 1, servers: 1, new()
        {
            Services = services => services.AddLeaderJob((_, _) =>
            {
                _seen.Add("run");
                throw new KeyNotFoundException();
            }),
            IsExpectedInJob = exception => isExpected && exception is KeyNotFoundException,
        });

        Exception? failure = Record.Exception(() => world.RunFor(Duration.Seconds(5)));

        Assert.Equal(isExpected ? 3 : 1, _seen.Count);
        Assert.Equal(!isExpected, failure?.Message.Contains("the leader job threw", StringComparison.Ordinal) ?? false);
    }

    [Fact]
    public void A_state_machine_can_signal_a_service_of_its_server()
    {
        SimWorld world = new(seed: 1, servers: 1, new()
        {
            StateMachine = static () => new SignallingMachine(),
            Services = Worker.Of(async (provider, token) =>
                _seen.Add(await provider.GetRequiredService<SignallingMachine>().Applied.Reader.ReadAsync(token))),
        });
        world.RunFor(Duration.Seconds(3));

        world.Propose(0, "x"u8.ToArray());
        world.RunFor(Duration.Seconds(1));

        Assert.Equal(["applied"], _seen);
    }

    [Fact]
    public async Task A_fault_test_names_the_service_that_ignores_its_cancellation()
    {
        FaultTest<OrderBook> test = new FaultTest<OrderBook>(static () => new())
            .WithServices(Worker.WithTime(static (time, token) => Task.Delay(Timeout.InfiniteTimeSpan, time, token)))
            .WithServices(static services => services.AddHostedService<DeafWorker>());

        Exception failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(1, 1, [])));

        Assert.Contains("healing: DeafWorker still runs 30 s after it was cancelled", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_machine_without_power_refuses_no_connection()
    {
        Assert.True(Refusals(static world => world.Kill(0)) > 0);
        Assert.Equal(0, Refusals(static world => world.Crash(0)));

        static int Refusals(Action<SimWorld> stop)
        {
            int refusals = 0;
            for (ulong seed = 1; seed <= 5; seed++)
            {
                SimWorld world = new(seed);
                world.Parts.Listeners.InputTaken += (_, in input) => refusals += input.Kind == ServerInputKind.Refused ? 1 : 0;
                world.RunFor(Duration.Seconds(1));
                stop(world);
                world.RunFor(Duration.Milliseconds(100));
            }

            return refusals;
        }
    }

    private static SimWorld WorldOf(Action<IServiceCollection> services, ulong seed = 1) =>
        new(seed, servers: 1, new() { StateMachine = static () => new OrderBook(), Services = services });

    private static async Task MixAsync(List<string> steps, TimeProvider time, CancellationToken token)
    {
        Channel<int> channel = Channel.CreateBounded<int>(1);
        using SemaphoreSlim semaphore = new(2);
        Task reader = Task.Run(
            async () => steps.AddRange(await channel.Reader.ReadAllAsync(token).Select(n => $"r{n}").ToListAsync(token)), token);
        ParallelOptions parallel = new() { MaxDegreeOfParallelism = 4, CancellationToken = token };
        await Parallel.ForEachAsync(Enumerable.Range(0, 8), parallel, async (n, cancellation) =>
        {
            await semaphore.WaitAsync(cancellation);
            await Task.Yield();
            steps.Add($"w{n}");
            semaphore.Release();
            await channel.Writer.WriteAsync(n, cancellation);
        });
        channel.Writer.Complete();
        await reader;

        ResiliencePipeline retry = new ResiliencePipelineBuilder { TimeProvider = time }
            .AddRetry(new() { MaxRetryAttempts = 1, UseJitter = true }).Build();
        await Record.ExceptionAsync(() => retry.ExecuteAsync(_ => ValueTask.FromException(new IOException()), token).AsTask());
        steps.AddRange($"{time.GetTimestamp()}", $"{Random.Shared.Next()}");
    }

    private SimWorld StartTicking()
    {
        SimWorld world = WorldOf(Worker.WithTime(async (time, token) =>
        {
            _seen.Add("start");
            await using CancellationTokenRegistration cancelled = token.Register(() => _seen.Add("cancelled"));
            try
            {
                while (true)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), time, token);
                    _seen.Add("tick");
                }
            }
            finally
            {
                await Task.Delay(TimeSpan.FromSeconds(2), time, CancellationToken.None);
                _seen.Add("cleaned up");
            }
        }));
        world.RunFor(Duration.Milliseconds(1_500));
        return world;
    }

    private sealed class DeafWorker : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => new TaskCompletionSource().Task;
    }

    private sealed class SignallingMachine : SimpleStateMachine
    {
        public Channel<string> Applied { get; } = Channel.CreateUnbounded<string>();

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => Applied.Writer.TryWrite("applied");

        protected override void Save(IBufferWriter<byte> state) => state.Write([]);

        protected override void Load(ReadOnlyMemory<byte> state) => Assert.True(state.IsEmpty);
    }
}
