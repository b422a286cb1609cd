using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Handles messages that are meant for another server: one at another address, one in another cluster, or this server's
/// predecessor (the server that previously had this address). See docs/internals/decisions/0002-forming-a-cluster.md.
/// </summary>
internal sealed class MisroutedMessageHandler(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, JoinState joinState, Announcer announcer,
    JoinCoordinator joining, MembershipReasons reasons)
{
    private MonoTime? _respondedAt;

    // The operator warning about the latest message from a foreign cluster to this server's predecessor, and when it arrived.
    private (string Text, MonoTime At)? _clusterConflict;

    /// <summary>Handles a message that is addressed to another server.</summary>
    public void Handle(in Envelope envelope, MonoTime now)
    {
        bool isForPredecessor = envelope.ToAddress.IsSameAs(self.Options.Address);
        if (!isForPredecessor)
        {
            ReportWrongRoute(envelope, now);
        }

        if (envelope.Cluster.IsNone)
        {
            return;
        }

        if (self.HasEmptyLog)
        {
            // Initial peers are detected by their announcements. For any other cluster, this message is the only evidence.
            if (isForPredecessor && joining.CanBootstrap && self.Cluster.IsNone && !members.IsInitialPeer(envelope.FromAddress))
            {
                joinState.BeginRejoin(now);
                events.Raise(ServerEventKind.Membership, new(EventAction.JoinCluster, EventPhase.Issued, ReasonCode.SameAddress),
                    $"{self.Options.Name} does not form a cluster and asks to join instead: {DescribeSender(envelope)}",
                    envelope.From);
            }

            // This finds the cluster even if the members at the join addresses no longer exist.
            if (joinState.IsJoining)
            {
                joining.AddContact(envelope.FromAddress);
                joinState.RecordFormerClusterContact(now);
            }
        }
        else if (isForPredecessor && envelope.Cluster != self.Cluster)
        {
            string cause = $"{self.Options.Name} runs a second cluster, {self.Cluster}: {DescribeSender(envelope)}";
            _clusterConflict = ($"{cause}. {RemedyFor(envelope)}", now);
            reasons.Record(MembershipReasonKind.Split, envelope.FromAddress, ReasonCode.OtherCluster, cause);
            events.ReportRefusal(EventAction.AcceptMessage, ReasonCode.OtherCluster, _clusterConflict.Value.Text, envelope.From);
            Respond(envelope, default, now);
        }
    }

    /// <summary>
    /// Whether an announcement comes from a foreign cluster, which is then reported. A server with another cluster's log cannot
    /// accept any entry of this one. Its announcement does not count as contact with the previous server at its address, and
    /// causes no removal (decision 2). Only an operator can decide which cluster to keep.
    /// </summary>
    public bool RefuseIfForeignCluster(in Envelope envelope, Announcement announcement)
    {
        if (self.HasEmptyLog || announcement.IsEmpty || envelope.Cluster == self.Cluster)
        {
            return false;
        }

        if (announcement.AskedAt.IsNone && announcement.Intent != JoinIntent.Invites)
        {
            bool isAtMembersAddress = self.Raft.Configuration.Servers.ToArray().Select(static server => server.Address)
                .Any(envelope.FromAddress.IsSameAs);
            string text = $"{announcement.Name} at {envelope.FromAddress} has a log of another cluster, {envelope.Cluster}";
            events.ReportRefusal(EventAction.AddServer, ReasonCode.OtherCluster, $"{text}: it is not admitted"
                + (isAtMembersAddress ? $". It runs a second cluster at the address of a member. {RemedyFor(envelope)}" : ""),
                envelope.From);
            reasons.RecordMismatch(envelope, announcement, ReasonCode.OtherCluster, text);
        }

        if (announcement.WantsAnswer)
        {
            announcer.Respond(envelope, announcement);
        }

        return true;
    }

    /// <summary>
    /// Notifies the sender that its message reached the wrong server, which happens when a host name has several DNS records.
    /// Only the receiver can detect that.
    /// </summary>
    public void ReportWrongRoute(in Envelope envelope, MonoTime now) => Respond(envelope, envelope.ToAddress, now);

    /// <summary>Returns a refusal while a foreign cluster is sending messages to this server's predecessor.</summary>
    public ErrorReply? CheckClusterConflict(MonoTime now) =>
        _clusterConflict is { } conflict && self.Listening.Elapsed(conflict.At, now) <= self.Options.FailureTimeout
            ? new ErrorReply(ServerErrorKind.Refused, conflict.Text) { Reason = ReasonCode.OtherCluster }
            : null;

    /// <summary>
    /// Leader only: probes members that it has not heard from recently. The built-in engine already sends to them continuously.
    /// Messages of custom engines carry no server or disk ids, so a server that has taken over a member's address would otherwise
    /// never learn of this cluster.
    /// </summary>
    public void ProbeSilentServers(MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id != self.Id && IsSilent(server, now))
            {
                outbox.SendTo(server.Id, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
            }
        }
    }

    private bool IsSilent(in ConfiguredServer server, MonoTime now) =>
        members.Find(server) is not { } member || now - member.HeardAt > self.Options.AnnounceInterval * 2;

    private void Respond(in Envelope envelope, ServerAddress misrouted, MonoTime now)
    {
        if (_respondedAt is not { } last || now - last >= self.Options.AnnounceInterval)
        {
            _respondedAt = now;
            bool mayBeAlias = envelope.To.IsNone && (self.HasEmptyLog || envelope.Cluster == self.Cluster)
                && !members.IsServerAddress(misrouted);
            announcer.Announce(envelope.FromAddress,
                announcer.Build(envelope.FromAddress) with { MisroutedAddress = misrouted, MayBeAlias = mayBeAlias });
        }
    }

    private string RemedyFor(in Envelope envelope) => DataRemedies.ForTwoClusters(self.Options.Address, envelope.FromAddress);

    private static string DescribeSender(in Envelope envelope) =>
        $"{envelope.FromAddress} of the cluster {envelope.Cluster} still sends messages to its member at {envelope.ToAddress}";
}
