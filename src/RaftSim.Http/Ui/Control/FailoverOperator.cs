using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Control;

/// <summary>
/// Sends requests to one local server, and fails over to any running one while that server is unavailable. So a page served by a
/// killed server still shows the cluster, and tokens still resolve.
/// </summary>
/// <param name="primary">The preferred server.</param>
/// <param name="control">Provides the other servers.</param>
internal sealed class FailoverOperator(IOperator primary, ClusterControl control) : IOperator
{
    /// <inheritdoc/>
    public string Name => primary.Name;

    /// <inheritdoc/>
    public string Region => primary.Region;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        LocalServer[] running = [.. control.Servers.Where(static server => server.State == LocalServerState.Running)];
        IOperator target = running.Length == 0 || running.Contains(primary) ? primary : running[0];
        return target.RequestAsync(request, cancellationToken);
    }
}
