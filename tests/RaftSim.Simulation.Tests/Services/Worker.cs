using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftSim.Simulation.Tests.Services;

/// <summary>A background service that runs a function.</summary>
internal sealed class Worker(IServiceProvider services, Func<IServiceProvider, CancellationToken, Task> work) : BackgroundService
{
    public static Action<IServiceCollection> Of(Func<IServiceProvider, CancellationToken, Task> work) =>
        services => services.AddSingleton<IHostedService>(provider => new Worker(provider, work));

    public static Action<IServiceCollection> WithTime(Func<TimeProvider, CancellationToken, Task> work) =>
        Of((provider, token) => work(provider.GetRequiredService<TimeProvider>(), token));

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => work(services, stoppingToken);
}
