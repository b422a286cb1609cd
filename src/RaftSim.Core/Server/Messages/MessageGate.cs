using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Checks the identities on arriving messages, so that the other parts see only those that are meant for them.</summary>
internal sealed class MessageGate(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, Strays strays, Twins twins)
{
    /// <summary>Whether a message is for this server and from another one. All others are dealt with here.</summary>
    public bool IsForThisServer(in Envelope received, MonoTime now)
    {
        if (received.Message.Body is Announcement { NotAt: { IsNone: false } misrouted }
            && received.ToAddress.IsSameAs(self.Options.Address))
        {
            outbox.Reroute(misrouted);
            return false;
        }

        if (!NamesThisServer(received))
        {
            strays.Handle(received, now);
            return false;
        }

        if (received.From == self.Id)
        {
            twins.Meet(received, now);
            return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the sender's configured address if the message spells it differently, which is not another place. Otherwise
    /// none.
    /// </summary>
    public ServerAddress OtherSpellingOf(in Envelope envelope) =>
        self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
        && server.Address != envelope.FromAddress && server.Address.IsSameAs(envelope.FromAddress) ? server.Address : default;

    /// <summary>Returns whether a message comes from this cluster, and if so, records it as a sign of life.</summary>
    public bool TryAccept(in Envelope envelope, MonoTime now)
    {
        if (!IsOfThisCluster(envelope))
        {
            return false;
        }

        Member member = members.Heard(envelope, now);
        member.AnsweredAt = IsAnswer(envelope.Message) ? now : member.AnsweredAt;
        return true;
    }

    /// <summary>Passes a Raft message to the consensus, if it counts from where it was sent.</summary>
    public void PassToConsensus(in Envelope envelope, MonoTime now)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.From != envelope.From || message.To != self.Id)
        {
            return;
        }

        if (IsFromItsPlace(envelope, message))
        {
            self.Raft.Receive(message with { Disk = envelope.FromDisk }, now);
            members.NoteLeaderPlace(envelope, message);
        }
    }

    // A message to this server's former self, which had another disk, is not for this server: it must not vote or
    // answer in that name.
    private bool NamesThisServer(in Envelope envelope) =>
        (envelope.To.IsNone || envelope.To == self.Id) && (envelope.ToDisk.IsNone || envelope.ToDisk == self.Disk);

    private bool IsOfThisCluster(in Envelope envelope)
    {
        if (envelope.Cluster == self.Cluster)
        {
            return !self.Cluster.IsNone;
        }

        // Before a leader adds a former member again, it asks whether that server answers. The server may have
        // forgotten the cluster in a crash.
        bool isCalledByName = envelope.Message.Kind is ServerMessageKind.Raft or ServerMessageKind.StatsRequest
            && envelope.To == self.Id && envelope.ToDisk == self.Disk && !envelope.Cluster.IsNone;
        if (isCalledByName && self.IsEmpty)
        {
            Join(envelope.Cluster);
            return true;
        }

        events.RefuseOnce(EventAction.AcceptMessage, ReasonCode.OtherCluster, self.Cluster.IsNone
            ? $"{self.Options.Name} is waiting to be admitted by the cluster {envelope.Cluster}"
            : $"{envelope.FromAddress} belongs to another cluster, {envelope.Cluster}", envelope.From);
        return false;
    }

    // A server without a log does not belong to any cluster yet, whatever it knew before. It joins the cluster that
    // addresses it by its identity.
    private void Join(ClusterId cluster)
    {
        self.EnterCluster(cluster, isSaved: false);
        events.Raise(ServerEventKind.ClusterJoined, new(EventAction.JoinCluster, EventPhase.Done),
            $"{self.Options.Name} joins the cluster {cluster}");
    }

    // Replies count only from the place of the server. So do requests for votes, unless the candidate was added again after
    // the configuration that this server knows. Messages of a leader always count, because it was elected by these rules.
    private bool IsFromItsPlace(in Envelope envelope, in RaftMessage message)
    {
        bool isVote = message.Kind is RaftMessageKind.PreVote or RaftMessageKind.Vote;
        if (!isVote && !IsAnswer(envelope.Message))
        {
            return true;
        }

        if (!self.Raft.Configuration.TryFind(message.From, out ConfiguredServer server))
        {
            // For a candidate that is not in its place, only the list shows whether it has moved or is a copy.
            return !isVote || message.AddedAt > LogIndex.Zero || members.IsListed(envelope.FromAddress);
        }

        // If a server's disk was wiped after the server was added, its answers must not count as those of its former self.
        return server.Disk == envelope.FromDisk
            ? members.Places.IsAt(server, envelope.FromAddress) || (isVote && message.AddedAt > server.AddedAt)
            : isVote;
    }

    private static bool IsAnswer(in ServerMessage message) => message.Kind switch
    {
        ServerMessageKind.StatsReply => true,
        ServerMessageKind.Raft => message.Raft.Kind is RaftMessageKind.VoteReply or RaftMessageKind.PreVoteReply
            or RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply,
        _ => false,
    };
}
