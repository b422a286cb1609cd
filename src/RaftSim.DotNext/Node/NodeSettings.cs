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
    // The target of a transfer waits for this fraction of the election timeout, and must then get all votes within as long.
    private const int SuccessorDivisor = 4;

    /// <summary>The interval between two messages to a follower.</summary>
    public TimeSpan HeartbeatInterval => options.HeartbeatInterval.ToTimeSpan();

    /// <summary>Returns the configuration of a node.</summary>
    /// <param name="name">The name by which the members know this server.</param>
    /// <param name="members">Stores the members.</param>
    /// <param name="role">The initial role of the node.</param>
    /// <param name="listens">Whether the node accepts the server's incoming connections.</param>
    public RaftCluster.NodeConfiguration For(
        string name, IClusterConfigurationStorage<EndPoint> members, StartRole role, bool listens)
    {
        TimeSpan lower = options.ElectionTimeout.ToTimeSpan();
        TimeSpan upper = lower * 2;
        double heartbeatThreshold = HeartbeatInterval / lower;
        if (role == StartRole.Successor)
        {
            lower /= SuccessorDivisor;
            upper = lower;
            heartbeatThreshold = Math.Min(HeartbeatInterval / lower, 0.5);
        }

        IConnectionListenerFactory listener = listens ? connections : new ConnectionListener(static _ => { });
        return new RaftCluster.CustomTransportConfiguration(MemberList.EndPointOf(name), listener, connections)
        {
            ConfigurationStorage = members,
            ColdStart = false,
            Standby = role == StartRole.StandBy,
            LowerElectionTimeout = (int)Math.Ceiling(lower.TotalMilliseconds),
            UpperElectionTimeout = (int)Math.Ceiling(upper.TotalMilliseconds),
            HeartbeatThreshold = heartbeatThreshold,

            // A leader otherwise grants pre-votes whenever a round takes longer than its election timeout.
            AggressiveLeaderStickiness = role == StartRole.Successor,
            MaxReplicationLag = MemberReplicators.QueuedRoundsMax,

            // DotNext has a single timeout for requests of any size. The connections enforce shorter, size-dependent timeouts.
            RequestTimeout = 2 * connections.Timeouts.ForRequest((long)options.AppendBytesMax + Limits.CommandBytesMax),
            ConnectTimeout = new RpcTimeouts(lower).ConnectWait,
            LoggerFactory = new QuietLoggerFactory(loggers),
        };
    }
}
