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
        await StopAsync(host, workers, start).WaitAsync(_shutdownTimeout, leadership.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Array.Find(workers, static worker => worker.ExecuteTask is { IsCompleted: false }) is { } running
            ? $"{NameOf(running)} still runs {_shutdownTimeout.TotalSeconds} s after it was cancelled. "
                + "Pass its token to every wait"
            : null;
    }

    private static string NameOf(BackgroundService worker) =>
        worker is LeaderJobService ? "the leader job" : worker.GetType().Name;

    // As in production, the jobs return first.
    private static async Task StopAsync(IHost host, BackgroundService[] workers, Task start)
    {
        await Task.WhenAll(workers.OfType<LeaderJobService>().Select(static job => job.StopAsync(CancellationToken.None)))
            .ConfigureAwait(false);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await start.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await host.StopAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ((IAsyncDisposable)host).DisposeAsync().ConfigureAwait(false);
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
        services.RemoveAll<ServerHost>().AddSingleton<ServerHost>(static _ => throw new NotSupportedException(
            "a test has no ServerHost for its services: inject IOperator or a client instead, or use AddLeaderJob"));
        services.RemoveAll<IOperator>().AddSingleton(leadership.Server);
        services.AddSingleton(provider =>
            new LeaderJobRunner(leadership, provider.GetRequiredService<ILoggerFactory>().CreateLogger("RaftSim")));
        RaftServerExtensions.AddClients(services);
    }

    // After an upgrade to another class, the registered class still gives the clients their types.
    private void ReplaceStateMachine(IServiceCollection services)
    {
        services.RemoveAll(machine.GetType()).AddSingleton(machine.GetType(), machine);
        if (!services.Any(service => service.ServiceType is { IsClass: true } type && type != machine.GetType()
            && type.IsAssignableTo(typeof(IStateMachine))))
        {
            services.RemoveAll<IStateMachine>().AddSingleton(machine);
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
