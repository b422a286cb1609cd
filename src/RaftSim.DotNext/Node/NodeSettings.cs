using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>Maps a server's options to DotNext's node configuration.</summary>
/// <param name="options">The settings.</param>
/// <param name="connections">The connections to the other servers.</param>
/// <param name="loggers">Creates loggers.</param>
internal sealed class NodeSettings(ServerOptions options, StreamConnections connections, ILoggerFactory loggers)
{
    /// <summary>The interval between two messages to a follower.</summary>
    public TimeSpan HeartbeatInterval => options.HeartbeatInterval.ToTimeSpan();

    /// <summary>The size limits of a message to a follower.</summary>
    public AppendLimits Limits => AppendLimits.Of(options);

    /// <summary>Returns the configuration of a node.</summary>
    /// <param name="name">The name by which the members know this server.</param>
    /// <param name="members">Stores the members.</param>
    /// <param name="standby">Whether the node starts in standby.</param>
    /// <param name="listens">Whether the node accepts the server's incoming connections.</param>
    public RaftCluster.NodeConfiguration For(
        string name, IClusterConfigurationStorage<EndPoint> members, bool standby, bool listens)
    {
        Duration timeout = options.ElectionTimeout;
        IConnectionListenerFactory listener = listens ? connections : new ConnectionListener(static _ => { });
        return new RaftCluster.CustomTransportConfiguration(MemberList.EndPointOf(name), listener, connections)
        {
            ConfigurationStorage = members,
            ColdStart = false,
            Standby = standby,
            LowerElectionTimeout = (int)(timeout.Nanos / 1_000_000),
            UpperElectionTimeout = (int)(timeout.Nanos / 500_000),
            HeartbeatThreshold = (double)options.HeartbeatInterval.Nanos / timeout.Nanos,
            MaxReplicationLag = MemberReplicators.QueuedRoundsMax,

            // DotNext has a single timeout for requests of any size. The connections enforce shorter, size-dependent timeouts.
            RequestTimeout = 2 * connections.Timeouts.ForRequest((long)options.AppendBytesMax + RaftSim.Limits.CommandBytesMax),
            ConnectTimeout = connections.Timeouts.ConnectWait,
            LoggerFactory = new QuietLoggerFactory(loggers),
        };
    }
}
