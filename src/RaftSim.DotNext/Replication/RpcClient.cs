using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;

namespace RaftSim.DotNext;

/// <summary>
/// A DotNext RPC client for a non-member. DotNext creates clients only for members, so this one comes from a second, idle node.
/// That node's only member is the target server; it accepts no connections and initiates nothing.
/// </summary>
internal sealed class RpcClient : IAsyncDisposable
{
    private readonly ConsensusOnlyState _state = new();
    private readonly RaftCluster _idleNode;

    /// <summary>Prepares the client.</summary>
    /// <param name="settings">Creates the configuration of a node.</param>
    /// <param name="localName">The name under which requests are sent.</param>
    /// <param name="name">The name of the target server.</param>
    public RpcClient(NodeSettings settings, string localName, string name) =>
        _idleNode = new(settings.For(localName, new FixedMembers(MemberList.Of([name])), StartRole.StandBy, listens: false))
        {
            AuditTrail = _state,
        };

    /// <summary>Returns the client. It connects with its first request.</summary>
    public async Task<IRaftClusterMember> OpenAsync(CancellationToken token)
    {
        await _idleNode.StartAsync(token).ConfigureAwait(false);
        return _idleNode.Members.Single();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _idleNode.DisposeAndObserveAsync().ConfigureAwait(false);
        _state.Dispose();
    }

    private sealed class FixedMembers(MemberList list) : IClusterConfigurationStorage<EndPoint>
    {
        public event Func<IClusterConfiguration<EndPoint>, CancellationToken, ValueTask>? ConfigurationChanged
        {
            add { }
            remove { }
        }

        public void Dispose()
        {
        }

        ValueTask<bool> IClusterConfigurationStorage.SaveConfigurationAsync<TConfiguration>(
            TConfiguration configuration, long configurationVersion, CancellationToken token) => new(false);

        ValueTask<(IDataTransferObject Configuration, long Version)> IClusterConfigurationStorage.LoadConfigurationAsync(
            CancellationToken token) => new((list, 0));

        ValueTask<IClusterConfiguration<EndPoint>> IClusterConfigurationStorage<EndPoint>.LoadConfigurationAsync(
            CancellationToken token) => new(list);
    }
}
