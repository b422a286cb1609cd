using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Lab;

/// <summary>
/// A server of the lab, or, while it does not answer, any other one that does: a page that a killed server has served still shows
/// the cluster, and tokens are still known.
/// </summary>
/// <param name="own">The server that is asked first.</param>
/// <param name="lab">The others.</param>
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
