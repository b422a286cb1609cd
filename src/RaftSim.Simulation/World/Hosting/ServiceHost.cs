using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Runs the user's services in a generic host, for one start of a simulated or a real server of a test.</summary>
/// <param name="addServices">The user's registrations.</param>
/// <param name="leadership">The server, with its time.</param>
/// <param name="machine">Its state machine.</param>
internal sealed class ServiceHost(Action<IServiceCollection> addServices, LeadershipSource leadership, IStateMachine machine)
{
    /// <summary>The invariant that the services start, and run until they are stopped.</summary>
    public const string ServicesRun = "services-run";

    private readonly TaskCompletionSource _stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _shutdownTimeout;

    /// <summary>Gets the entries of the services' log.</summary>
    public required Action<string> Log { get; init; }

    /// <summary>Gets what would end the application in production. It continues a sentence about a service.</summary>
    public required Action<string> Fail { get; init; }

    /// <inheritdoc cref="SimOptions.IsExpectedInJob"/>
    public required Func<Exception, bool>? IsExpectedInJob { get; init; }

    private bool IsStopping => _stopRequested.Task.IsCompleted;

    /// <summary>Cancels the services.</summary>
    public void Stop() => _stopRequested.TrySetResult();

    /// <summary>
    /// Runs the services until <see cref="Stop"/>, and disposes them. Returns a sentence about those that have not returned in
    /// time; <see langword="null"/> if all have. It does not throw.
    /// </summary>
    public async Task<string?> RunAsync()
    {
        IHost host;
        BackgroundService[] workers;
        Task start;
        try
        {
            host = Build();
            workers = [.. host.Services.GetServices<IHostedService>().OfType<BackgroundService>()];
            IHostApplicationLifetime lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
            lifetime.ApplicationStopping.Register(() => FailUnlessStopping(workers));
            start = host.StartAsync(CancellationToken.None);
            await (await Task.WhenAny(start, _stopRequested.Task).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            Fail($"could not start: {exception}");
            return null;
        }

        await _stopRequested.Task.ConfigureAwait(false);
        using CancellationTokenSource timeout = new();
        Task stop = StopAsync(host, workers, start, timeout.Token);
        await stop.WaitAsync(_shutdownTimeout, leadership.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        string? lingering = stop.IsCompleted ? null : DescribeLingering(workers);
        if (workers.Select(static worker => worker.ExecuteTask).Append(stop)
            .SelectMany(static task => task?.Exception?.Flatten().InnerExceptions ?? [])
            .FirstOrDefault(static exception => !exception.IsCausedByFaults()) is { } failure)
        {
            Fail($"threw while it stopped: {failure}");
        }

        await timeout.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return lingering;
    }

    private static string NameOf(BackgroundService worker) =>
        worker is LeaderJobService ? "the leader job" : worker.GetType().Name;

    // As in production, the jobs return first.
    private static async Task StopAsync(IHost host, BackgroundService[] workers, Task start, CancellationToken timeout)
    {
        await using ConfiguredAsyncDisposable disposal = ((IAsyncDisposable)host).ConfigureAwait(false);
        await Task.WhenAll(workers.OfType<LeaderJobService>().Select(job => job.StopAsync(timeout))).ConfigureAwait(false);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await start.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await host.StopAsync(timeout).ConfigureAwait(false);
    }

    private static void RemoveImplementation<T>(IServiceCollection services)
    {
        foreach (ServiceDescriptor service in services.Where(IsImplementation).ToArray())
        {
            services.Remove(service);
        }

        static bool IsImplementation(ServiceDescriptor service) =>
            !service.IsKeyedService && service.ImplementationType == typeof(T);
    }

    // The host stops its services one after the other, the last one first.
    private string DescribeLingering(BackgroundService[] workers)
    {
        BackgroundService[] running = Array.FindAll(workers, static worker => worker.ExecuteTask is { IsCompleted: false });
        BackgroundService? first = running.OfType<LeaderJobService>().FirstOrDefault() ?? running.LastOrDefault();
        string sentence = $"{(first is null ? "the stop or the disposal of a service" : NameOf(first))} still runs "
            + $"{_shutdownTimeout.TotalSeconds} s after it was cancelled. Pass its token to every wait";
        Log(sentence);
        return sentence;
    }

    private void FailUnlessExpected(Exception failure)
    {
        if (!failure.IsCausedByFaults() && IsExpectedInJob?.Invoke(failure) != true)
        {
            Fail($"has failed, because the leader job threw: {failure}\nIf the job is meant to be restarted after that, select "
                + $"the exception with isExpected, or in a world with {nameof(SimOptions.IsExpectedInJob)}");
        }
    }

    private void FailUnlessStopping(BackgroundService[] workers)
    {
        if (IsStopping)
        {
            return;
        }

        BackgroundService? failed =
            Array.Find(workers, static worker => worker.ExecuteTask is { IsFaulted: true } or { IsCanceled: true });
        string exception = failed?.ExecuteTask!.Exception?.InnerException?.ToString() ?? "an OperationCanceledException";
        Fail("has stopped its application, and with it the server"
            + (failed is null ? "" : $", because {NameOf(failed)} threw {exception}"));
    }

    // The usual builder would watch files, and listen to the signals of the test's process.
    private IHost Build()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        IServiceCollection services = builder.Services;
        addServices(services);
        ReplaceServer(services);
        ReplaceStateMachine(services);
        services.RemoveAll<TimeProvider>().AddSingleton(leadership.Time);
        services.RemoveAll<IHostLifetime>().AddSingleton<IHostLifetime>(new NoLifetime());

        // The console's logger has a thread, and the host's timeouts have real timers.
        RemoveImplementation<ConsoleLoggerProvider>(services);
        services.AddSingleton<ILoggerProvider>(_ => new ServiceLogger(Log));
        services.PostConfigure<HostOptions>(options =>
        {
            _shutdownTimeout = options.ShutdownTimeout;
            options.ShutdownTimeout = Timeout.InfiniteTimeSpan;
            options.StartupTimeout = Timeout.InfiniteTimeSpan;
        });
        return builder.Build();
    }

    // The registrations may include AddRaftServer.
    private void ReplaceServer(IServiceCollection services)
    {
        RemoveImplementation<RaftServerService>(services);
        services.RemoveAll<IConfigureOptions<RaftServerOptions>>().RemoveAll<IValidateOptions<RaftServerOptions>>();
        services.Configure<RaftServerOptions>(options => options.Name = leadership.Server.Name);
        services.RemoveAll<ServerHost>().AddSingleton<ServerHost>(static _ => throw new NotSupportedException(
            "a test has no ServerHost for its services: inject IOperator or a client instead, or use AddLeaderJob"));
        services.RemoveAll<IOperator>().AddSingleton(leadership.Server);
        services.AddSingleton(provider =>
            new LeaderJobRunner(leadership, provider.GetRequiredService<ILoggerFactory>().CreateLogger("RaftSim"))
            {
                OnFailed = FailUnlessExpected,
            });
        RaftServerExtensions.AddClients(services);
    }

    // After an upgrade to another class, the registered class still gives the clients their types.
    private void ReplaceStateMachine(IServiceCollection services)
    {
        Type[] classes =
        [
            .. services.Select(static service => service.ServiceType)
                .Where(static type => type.IsClass && type.IsAssignableTo(typeof(IStateMachine))),
        ];
        Type[] replaced = classes.All(type => type.IsInstanceOfType(machine)) ? [.. classes, typeof(IStateMachine)] : [];
        foreach (Type type in replaced.Append(machine.GetType()))
        {
            services.RemoveAll(type).AddSingleton(type, machine);
        }

        if (machine is SimpleStateMachine { TypedSerializer: { } serializer })
        {
            services.TryAddSingleton(serializer);
            services.TryAddSingleton(typeof(IRaftClient<>), typeof(TypedClient<>));
            services.TryAddSingleton(typeof(IClientSession<>), typeof(TypedSession<>));
        }
    }

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
