using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Handles messages that are meant for another server: one at another address, one in another cluster, or this server's
/// predecessor (the server that previously had this address). See docs/decisions/0002-forming-a-cluster.md.
/// </summary>
internal sealed class Strays(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, JoinWish wish, Announcer announcer,
    Joining joining)
{
    private const string JoinInstead = "start it with an empty folder and --join";

    private MonoTime? _answeredAt;

    // The operator warning about the latest message from a foreign cluster to this server's predecessor, and when it arrived.
    private (string Text, MonoTime At)? _claim;

    /// <summary>Handles a message that is addressed to another server.</summary>
    public void Handle(in Envelope envelope, MonoTime now)
    {
        bool isForFormerSelf = envelope.ToAddress.IsSameAs(self.Options.Address);
        if (!isForFormerSelf)
        {
            ReportWrongRoute(envelope, now);
        }

        if (envelope.Cluster.IsNone)
        {
            return;
        }

        if (self.IsEmpty)
        {
            // Initial peers are detected by their announcements. For any other cluster, this message is the only evidence.
            if (isForFormerSelf && joining.MayForm && self.Cluster.IsNone && !members.IsListed(envelope.FromAddress))
            {
                wish.AskFormerCluster(now);
                events.Raise(ServerEventKind.Membership, new(EventAction.JoinCluster, EventPhase.Issued, ReasonCode.SameAddress),
                    $"{self.Options.Name} does not form a cluster and asks to join instead: {DescribeWriter(envelope)}",
                    envelope.From);
            }

            // This finds the cluster even if the members at the join addresses no longer exist.
            if (wish.Asks)
            {
                joining.AddContact(envelope.FromAddress);
                wish.HearFormerCluster(now);
            }
        }
        else if (isForFormerSelf && envelope.Cluster != self.Cluster)
        {
            _claim = ($"{self.Options.Name} runs a second cluster, {self.Cluster}: {DescribeWriter(envelope)}. "
                + $"If {self.Options.Name} has lost its data, {JoinInstead} {envelope.FromAddress}", now);
            events.RefuseOnce(EventAction.AcceptMessage, ReasonCode.OtherCluster, _claim.Value.Text, envelope.From);
            Answer(envelope, default, now);
        }
    }

    /// <summary>
    /// Whether an announcement comes from a foreign cluster, which is then reported. A server with another cluster's log cannot
    /// accept any entry of this one. Its announcement does not count as contact with the previous server at its address, and
    /// causes no removal (decision 2). Its data directory must be wiped, or returned to the cluster it belongs to.
    /// </summary>
    public bool IsStranger(in Envelope envelope, Announcement announcement)
    {
        if (self.IsEmpty || announcement.IsEmpty || envelope.Cluster == self.Cluster)
        {
            return false;
        }

        if (announcement.AskedAt.IsNone && announcement.Intent != JoinIntent.Invites)
        {
            bool isAtMembersAddress = self.Raft.Configuration.Servers.ToArray().Select(static server => server.Address)
                .Any(envelope.FromAddress.IsSameAs);
            events.RefuseOnce(EventAction.AddServer, ReasonCode.OtherCluster,
                $"{announcement.Name} at {envelope.FromAddress} has a log of another cluster, "
                + $"{envelope.Cluster}: it is not admitted"
                + (isAtMembersAddress ? $". It runs a second cluster at the address of a member: {JoinInstead}" : ""),
                envelope.From);
        }

        if (announcement.WantsAnswer)
        {
            announcer.Answer(envelope, announcement);
        }

        return true;
    }

    /// <summary>
    /// Notifies the sender that its message reached the wrong server, which happens when a host name has several DNS records.
    /// Only the receiver can detect that.
    /// </summary>
    public void ReportWrongRoute(in Envelope envelope, MonoTime now) => Answer(envelope, envelope.ToAddress, now);

    /// <summary>Returns a refusal while a foreign cluster is sending messages to this server's predecessor.</summary>
    public ErrorReply? ObjectionOfFormerCluster(MonoTime now) =>
        _claim is { } claim && now - claim.At <= self.Options.FailureTimeout
            ? new ErrorReply(ServerErrorKind.Refused, claim.Text) { Reason = ReasonCode.OtherCluster }
            : null;

    /// <summary>
    /// Leader only: probes members that it has not heard from recently. The built-in engine already sends to them continuously.
    /// Messages of other engines carry no identities, so a server that has taken over a member's address would otherwise never
    /// learn of this cluster.
    /// </summary>
    public void CallSilentServers(MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id != self.Id && (members.Find(server) is not { } member
                || now - member.HeardAt > self.Options.AnnounceInterval * 2))
            {
                outbox.SendTo(server.Id, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
            }
        }
    }

    private void Answer(in Envelope envelope, ServerAddress notAt, MonoTime now)
    {
        if (_answeredAt is not { } last || now - last >= self.Options.AnnounceInterval)
        {
            _answeredAt = now;
            announcer.Announce(envelope.FromAddress, announcer.Describe(envelope.FromAddress) with { NotAt = notAt });
        }
    }

    private static string DescribeWriter(in Envelope envelope) =>
        $"{envelope.FromAddress} of the cluster {envelope.Cluster} still sends messages to its member at {envelope.ToAddress}";
}
