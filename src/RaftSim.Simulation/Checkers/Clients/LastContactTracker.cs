using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks when one server incarnation last heard from each process, by its own clock. Rules that permit something count every
/// message. Rules that require something count only the responses that the server cannot have ignored.
/// </summary>
/// <param name="engine">The server's engine. DotNext keeps the responses to its Appends from the failure detector.</param>
internal sealed class LastContactTracker(SimEngine engine)
{
    private readonly Lookup<DiskId, List<PeerContact>> _byDisk = new();
    private readonly List<PeerContact> _all = [];

    /// <summary>The last term that the server was seen to lead, and since when.</summary>
    public (Term Term, MonoTime Since) LeaderTerm { get; set; }

    public void Record(in Envelope envelope, ServerNode node, MonoTime now)
    {
        PeerContact peer = Find(envelope);
        peer.HeardAt = now;
        RaftMessageKind? kind = envelope.Message.Kind == ServerMessageKind.Raft ? envelope.Message.Raft.Kind : null;
        if (kind is not (RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply) || !node.IsStarted
            || envelope.ToDisk != node.Disk || envelope.Cluster != node.Cluster)
        {
            return;
        }

        RaftResponse response = new(now, envelope.Message.Raft.Term, envelope.Message.Raft.AddedAt);
        peer.ToEngine.Add(response);
        if (engine.IsBuiltIn || kind == RaftMessageKind.HeartbeatReply)
        {
            peer.ToFailureDetector.Add(response);
        }
    }

    /// <summary>Returns whether any message from a process with an id has arrived since a time.</summary>
    public bool HasHeardSince(ServerId id, MonoTime since) => _all.Exists(peer => peer.Id == id && peer.HeardAt >= since);

    /// <summary>Returns whether a message from a process with an id has arrived from an address.</summary>
    public bool HasHeardAt(ServerId id, ServerAddress address) => _all.Exists(peer => peer.Id == id && peer.Address == address);

    /// <summary>
    /// Returns when the failure detector last got a response from a configured server; <see langword="null"/> if it never did,
    /// or if that server has used other addresses.
    /// </summary>
    public MonoTime? RespondedAt(in ConfiguredServer server, MonoTime now) => Find(server)?.ToFailureDetector.Before(now)?.At;

    /// <summary>
    /// Returns whether another voter has responded to a leader in its term, and within an election timeout.
    /// </summary>
    public bool HasSuccessor(in RaftStatus leader, Duration timeout, MonoTime now)
    {
        foreach (ConfiguredServer server in leader.Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && server.Id != leader.Self
                && Find(server)?.ToEngine.Before(now) is { } response
                && (response.Term, response.AddedAt) == (leader.Term, server.AddedAt) && now - response.At < timeout)
            {
                return true;
            }
        }

        return false;
    }

    private PeerContact? Find(in ConfiguredServer server) =>
        _byDisk.TryFind(server.Disk, out List<PeerContact> peers) && peers is [var peer] && peer.Address == server.Address
            ? peer
            : null;

    private PeerContact Find(in Envelope envelope)
    {
        if (!_byDisk.TryFind(envelope.FromDisk, out List<PeerContact> peers))
        {
            peers = [];
            _byDisk[envelope.FromDisk] = peers;
        }

        foreach (PeerContact known in peers)
        {
            if (known.Address == envelope.FromAddress && known.Id == envelope.From)
            {
                return known;
            }
        }

        PeerContact peer = new(envelope.From, envelope.FromAddress);
        peers.Add(peer);
        _all.Add(peer);
        return peer;
    }

    private readonly record struct RaftResponse(MonoTime At, Term Term, LogIndex AddedAt);

    private sealed class PeerContact(ServerId id, ServerAddress address)
    {
        public ServerId Id => id;

        public ServerAddress Address => address;

        public MonoTime HeardAt { get; set; }

        public LatestResponses ToEngine { get; } = new();

        public LatestResponses ToFailureDetector { get; } = new();
    }

    // A response at the current instant does not count, because it may arrive after the decision that is being checked.
    private sealed class LatestResponses
    {
        private RaftResponse? _latest;
        private RaftResponse? _previous;

        public RaftResponse? Before(MonoTime now) => _latest?.At < now ? _latest : _previous;

        public void Add(RaftResponse response) => (_previous, _latest) = (Before(response.At), response);
    }
}
