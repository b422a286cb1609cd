using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that servers with data directories form a cluster only on request. Messages may be delayed, so each server is judged by
/// what has reached it: it passes on only a request that it has, and it agrees to a new cluster, or writes one, only if it knows
/// of a request and has heard from no server with data for the formation delay.
/// </summary>
/// <param name="world">A world with <see cref="SimInitRequest"/>s, in which no server pauses or has a slow disk.</param>
internal sealed class FormedOnRequest(IReadOnlyWorld world) : IChecker
{
    // A server reads its request once per announce interval, and relies on that of a peer for three.
    private const int PeerRequestIntervals = 3;

    // A new cluster shows only when it is on disk.
    private static readonly Duration _writeTime = Duration.Milliseconds(100);

    private readonly PerServer<Duration?> _peerRequestAt = new(static _ => null);
    private readonly PerServer<Duration?> _dataHeardAt = new(static _ => null);
    private readonly List<ClusterId> _clusters = [];

    /// <inheritdoc/>
    public string Name => "formed-on-request";

    /// <summary>Returns whether a server has a log, or the initial configuration, which DotNext stores before it.</summary>
    public static bool HasData(in RaftStatus status) => status.LastIndex > LogIndex.Zero || !status.Configuration.Servers.IsEmpty;

    /// <summary>
    /// Returns whether a message tells an empty server that another one has data. A server that is writing to its disk may have
    /// decided to form a cluster already.
    /// </summary>
    public static bool ShowsData(SimServer receiver, in Envelope envelope) =>
        receiver is { IsObserved: true, Disk.InFlight: 0 } && !HasData(receiver.Status)
        && envelope.Message.Body is not Announcement { IsEmpty: true };

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        ServerAddress sender = envelope.FromAddress;
        if (ShowsData(world.At(server), envelope))
        {
            _dataHeardAt[server] = world.Now;
        }
        else if (envelope.Message.Body is Announcement { HasInitRequest: true }
            && world.At(server).Options.Peers.Any(peer => peer.Address == sender))
        {
            _peerRequestAt[server] = world.Now;
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is Announcement { HasInitRequest: true } && !HasRequest(server))
        {
            throw new ViolationException(Name, $"server {server} announces a request for a new cluster, but has none");
        }

        if (envelope.Message.Body is Announcement { Met.Count: > 0 })
        {
            RequirePermission(server, "agrees to a new cluster");
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ClusterId cluster = world.Node(observation.Server).Cluster;
        if (HasData(observation.Now) && !_clusters.Contains(cluster))
        {
            _clusters.Add(cluster);

            // Otherwise it has crashed since it wrote the cluster, at an unknown time.
            if (!observation.Before.Self.IsNone)
            {
                RequirePermission(observation.Server, "forms a cluster");
            }
        }
    }

    private bool HasRequest(int server) =>
        world.At(server).Options is { InitRequest: SimInitRequest request, IsOutsidePeers: false }
        && IsRecent(server, request.EndsAt, intervals: 1);

    private bool IsRecent(int server, Duration? time, int intervals) =>
        world.Now <= time + (world.At(server).Options.AnnounceInterval * intervals) + _writeTime;

    private void RequirePermission(int server, string action)
    {
        if (!HasRequest(server) && !IsRecent(server, _peerRequestAt[server], PeerRequestIntervals + 1))
        {
            throw new ViolationException(Name, $"server {server} {action}, but knows of no request for one");
        }

        if (world.Now < _dataHeardAt[server] + world.At(server).Options.FormationDelay)
        {
            throw new ViolationException(Name, $"server {server} {action}, but has just heard from a server that has data");
        }
    }
}
