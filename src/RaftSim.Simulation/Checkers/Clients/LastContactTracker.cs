using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks when one server incarnation last heard from each process, by its own clock. Rules that permit something count every
/// message. Rules that require something count only the responses that the server cannot have ignored.
/// </summary>
internal sealed class LastContactTracker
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

        if (peer.RaftResponse is { } latest && latest.At < now)
        {
            peer.Previous = peer.RaftResponse;
        }

        peer.RaftResponse = new RaftResponse(now, envelope.Message.Raft.Term, envelope.Message.Raft.AddedAt);
    }

    /// <summary>Returns whether any message from a process with an id has arrived since a time.</summary>
    public bool HasHeardSince(ServerId id, MonoTime since) => _all.Exists(peer => peer.Id == id && peer.HeardAt >= since);

    /// <summary>Returns whether a message from a process with an id has arrived from an address.</summary>
    public bool HasHeardAt(ServerId id, ServerAddress address) => _all.Exists(peer => peer.Id == id && peer.Address == address);

    /// <summary>
    /// Returns when a configured server last responded; <see langword="null"/> if it never did, or has used other addresses.
    /// Responses at the current instant do not count, because they may arrive after the decision being checked.
    /// </summary>
    public MonoTime? RespondedAt(in ConfiguredServer server, MonoTime now) => LastResponse(server, now)?.At;

    /// <summary>
    /// Returns whether another voter has responded to a leader in its term, and within an election timeout.
    /// </summary>
    public bool HasSuccessor(in RaftStatus leader, Duration timeout, MonoTime now)
    {
        foreach (ConfiguredServer server in leader.Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && server.Id != leader.Self && LastResponse(server, now) is { } response
                && (response.Term, response.AddedAt) == (leader.Term, server.AddedAt) && now - response.At < timeout)
            {
                return true;
            }
        }

        return false;
    }

    private RaftResponse? LastResponse(in ConfiguredServer server, MonoTime now)
    {
        if (!_byDisk.TryFind(server.Disk, out List<PeerContact> peers) || peers is not [var peer]
            || peer.Address != server.Address)
        {
            return null;
        }

        return peer.RaftResponse is { } latest && latest.At < now ? latest : peer.Previous;
    }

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

        public RaftResponse? RaftResponse { get; set; }

        /// <summary>The last response strictly earlier than <see cref="RaftResponse"/>.</summary>
        public RaftResponse? Previous { get; set; }
    }
}
