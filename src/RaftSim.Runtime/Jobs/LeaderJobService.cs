using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftSim.Runtime;

/// <summary>Runs a leader job in a generic host. <see cref="RaftServerService"/> stops it before the server.</summary>
internal sealed class LeaderJobService(IServiceProvider provider, Func<Tenure, CancellationToken, Task> job) : BackgroundService
{
    // A test registers a runner for its own server.
    private readonly Func<Func<Tenure, CancellationToken, Task>, CancellationToken, Task> _run =
        provider.GetService<LeaderJobRunner>() is { } runner
            ? runner.RunAsync
            : (provider.GetService<ServerHost>() ?? throw new InvalidOperationException("AddLeaderJob needs AddRaftServer"))
                .RunLeaderJobAsync;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => _run(job, stoppingToken);
}
