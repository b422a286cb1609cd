using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Lab;

/// <summary>
/// Sends requests to one lab server, and fails over to any running one while that server is unavailable. So a page served by a
/// killed server still shows the cluster, and tokens still resolve.
/// </summary>
/// <param name="own">The preferred server.</param>
/// <param name="lab">The lab that provides the other servers.</param>
internal sealed class AnyServer(IOperator own, ClusterLab lab) : IOperator
{
    /// <inheritdoc/>
    public string Name => own.Name;

    /// <inheritdoc/>
    public string Region => own.Region;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        LocalServer[] answering = [.. lab.Servers.Where(static server => server.State == LocalServerState.Running)];
        IOperator asked = answering.Length == 0 || answering.Contains(own) ? own : answering[0];
        return asked.RequestAsync(request, cancellationToken);
    }
}
