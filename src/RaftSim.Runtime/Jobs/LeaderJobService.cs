using Microsoft.Extensions.Hosting;

namespace RaftSim.Runtime;

/// <summary>Runs a leader job in a generic host. <see cref="RaftServerService"/> stops it before the server.</summary>
internal sealed class LeaderJobService(ServerHost server, Func<Tenure, CancellationToken, Task> job) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => server.RunLeaderJobAsync(job, stoppingToken);
}
