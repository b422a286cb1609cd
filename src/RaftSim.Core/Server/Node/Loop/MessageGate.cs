using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Validates the ids on incoming messages, so that the other components see only messages that are meant for this server.
/// </summary>
internal sealed class MessageGate(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, MisroutedMessageHandler misroutedHandler,
        CloneDetector clones)
{
    /// <summary>Whether a message is for this server and from another one. All other messages are handled here.</summary>
    public bool TryAcceptRecipient(in Envelope received, MonoTime now)
    {
        if (received.Message.Body is Announcement { MisroutedAddress: { IsNone: false } misrouted }
            && received.ToAddress.IsSameAs(self.Options.Address))
        {
            outbox.Reroute(misrouted);
            return false;
        }

        // An inquiry is for whichever server is at the address.
        if (!IsAddressedToSelf(received) && received.Message.Body is not Announcement { InquiringCluster.IsNone: false })
        {
            misroutedHandler.Handle(received, now);
            return false;
        }

        if (received.From == self.Id)
        {
            clones.Handle(received, now);
            return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the sender's configured address if the message has an equivalent form of it, which is not a move. Otherwise none.
    /// </summary>
    public ServerAddress EquivalentAddressOf(in Envelope envelope) =>
        self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
        && server.Address != envelope.FromAddress && server.Address.IsSameAs(envelope.FromAddress)
            ? server.Address
            : default;

    /// <summary>
    /// Returns whether a message comes from a server of this cluster that is not too old, and if so, records contact with it.
    /// </summary>
    public bool TryAccept(in Envelope envelope, MonoTime now)
    {
        if (members.IsTooOld(envelope.From, envelope.FromDisk, envelope.FromAddress) || !TryMatchOrJoinCluster(envelope))
        {
            return false;
        }

        Member member = members.RecordContact(envelope, now);
        if (IsResponse(envelope.Message))
        {
            member.AnsweredAt = now;
        }

        return true;
    }

    /// <summary>Passes a Raft message to the consensus engine, if it is acceptable from the sender's address.</summary>
    public void PassToConsensus(in Envelope envelope, MonoTime now)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.From != envelope.From || message.To != self.Id)
        {
            return;
        }

        if (IsFromEffectiveAddress(envelope, message))
        {
            self.Raft.Receive(message with { Disk = envelope.FromDisk }, now);
            members.RecordLeaderAddress(envelope, message);
        }
    }

    // A message to this server's predecessor, which had another disk id, is not for this server: it must not vote or respond
    // under that identity.
    private bool IsAddressedToSelf(in Envelope envelope) =>
        (envelope.To.IsNone || envelope.To == self.Id) && (envelope.ToDisk.IsNone || envelope.ToDisk == self.Disk);

    private bool TryMatchOrJoinCluster(in Envelope envelope)
    {
        if (envelope.Cluster == self.Cluster)
        {
            return !self.Cluster.IsNone;
        }

        // A leader probes a former member before re-adding it. That server may have lost its cluster id in a crash.
        bool isAddressedById = envelope.Message.Kind is ServerMessageKind.Raft or ServerMessageKind.StatsRequest
            && envelope.To == self.Id && envelope.ToDisk == self.Disk && !envelope.Cluster.IsNone;
        if (isAddressedById && self.HasEmptyLog)
        {
            Join(envelope.Cluster);
            return true;
        }

        events.ReportRefusal(EventAction.AcceptMessage, ReasonCode.OtherCluster, self.Cluster.IsNone
            ? $"{self.Options.Name} is waiting to be admitted by the cluster {envelope.Cluster}"
            : $"{envelope.FromAddress} belongs to another cluster, {envelope.Cluster}", envelope.From);
        return false;
    }

    // A server without a log does not belong to any cluster yet, regardless of any cluster id it had. It joins the cluster that
    // addresses it by its id and disk id.
    private void Join(ClusterId cluster)
    {
        self.EnterCluster(cluster, isSaved: false);
        events.Raise(ServerEventKind.ClusterJoined, new(EventAction.JoinCluster, EventPhase.Done),
            $"{self.Options.Name} joins the cluster {cluster}");
    }

    // Responses are accepted only from the server's effective address. So are vote requests, unless the candidate was re-added
    // after the configuration that this server knows. A leader's messages are always accepted, because it was elected by these
    // rules.
    private bool IsFromEffectiveAddress(in Envelope envelope, in RaftMessage message)
    {
        bool isVote = message.Kind is RaftMessageKind.PreVote or RaftMessageKind.Vote;
        if (!isVote && !IsResponse(envelope.Message))
        {
            return true;
        }

        if (!self.Raft.Configuration.TryFind(message.From, out ConfiguredServer server))
        {
            // For a candidate that is not at its configured address, only the peer list shows whether it has moved or is a clone.
            return !isVote || message.AddedAt > LogIndex.Zero || members.IsInitialPeer(envelope.FromAddress);
        }

        // If a server's disk was wiped after it was added, its responses must not be attributed to its predecessor.
        bool isSameDisk = server.Disk == envelope.FromDisk;
        bool isReAddedCandidate = isVote && message.AddedAt > server.AddedAt;
        return isSameDisk ? members.Addresses.IsAt(server, envelope.FromAddress) || isReAddedCandidate : isVote;
    }

    private static bool IsResponse(in ServerMessage message) => message.Kind switch
    {
        ServerMessageKind.StatsReply => true,
        ServerMessageKind.Raft => message.Raft.Kind is RaftMessageKind.VoteReply or RaftMessageKind.PreVoteReply
            or RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply,
        _ => false,
    };
}
