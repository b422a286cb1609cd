using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Lab;

/// <summary>
/// Sends requests to one local server, and fails over to any running one while that server is unavailable. So a page served by a
/// killed server still shows the cluster, and tokens still resolve.
/// </summary>
/// <param name="primary">The preferred server.</param>
/// <param name="lab">Provides the other servers.</param>
internal sealed class FailoverOperator(IOperator primary, ClusterLab lab) : IOperator
{
    /// <inheritdoc/>
    public string Name => primary.Name;

    /// <inheritdoc/>
    public string Region => primary.Region;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        LocalServer[] running = [.. lab.Servers.Where(static server => server.State == LocalServerState.Running)];
        IOperator target = running.Length == 0 || running.Contains(primary) ? primary : running[0];
        return target.RequestAsync(request, cancellationToken);
    }
}
