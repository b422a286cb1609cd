using RaftSim.Raft;

namespace RaftSim.Server;

// Handles messages that are meant for another server: one at another address, or the one that had this address before. See
// docs/decisions/0002-forming-a-cluster.md.
public sealed partial class ServerNode
{
    private const string JoinInstead = "start it with an empty folder and --join";

    private MonoTime _answerStrayAt;

    // The latest message of another cluster to this server's former self, as a line for the operator, and its time.
    private (string Text, MonoTime At)? _claim;

    // Set while an empty server asks to join only because a cluster has written to its former self.
    private MonoTime? _formerClusterHeardAt;

    private void TakeStray(in Envelope envelope, MonoTime now)
    {
        bool isForFormerSelf = envelope.ToAddress.IsSameAs(_options.Address);
        if (!isForFormerSelf)
        {
            ReportWrongRoute(envelope, now);
        }

        if (envelope.Cluster.IsNone)
        {
            return;
        }

        if (_self.IsEmpty)
        {
            // A listed server makes itself known by its announcements. For any other cluster this message is the only sign.
            if (isForFormerSelf && MayForm && _self.Cluster.IsNone && !_members.IsListed(envelope.FromAddress))
            {
                _asksToJoin = true;
                _formerClusterHeardAt = now;
                _events.Raise(ServerEventKind.Membership, new(EventAction.JoinCluster, EventPhase.Issued, ReasonCode.SameAddress),
                    $"{_options.Name} forms no cluster and asks to join: {WhoWrites(envelope)}", envelope.From);
            }

            // This finds the cluster even if the members that the server was told to ask are gone.
            if (_asksToJoin)
            {
                AddContact(envelope.FromAddress);
                HearFormerCluster(now);
            }
        }
        else if (isForFormerSelf && envelope.Cluster != _self.Cluster)
        {
            _claim = ($"{_options.Name} runs a second cluster, {_self.Cluster}: {WhoWrites(envelope)}. "
                + $"If {_options.Name} has lost its data, {JoinInstead} {envelope.FromAddress}", now);
            _events.RefuseOnce(EventAction.AcceptMessage, ReasonCode.OtherCluster, _claim.Value.Text, envelope.From);
            AnswerStray(envelope, default, now);
        }
    }

    private void HearFormerCluster(MonoTime now) => _formerClusterHeardAt = _formerClusterHeardAt is null ? null : now;

    // That cluster may be gone, or unable to admit this server. It must not keep the listed servers from forming one forever.
    private void ForgetSilentFormerCluster(MonoTime now)
    {
        _formerClusterHeardAt = _self.Cluster.IsNone ? _formerClusterHeardAt : null;
        if (now - _formerClusterHeardAt > _options.FailureTimeout * 2)
        {
            (_formerClusterHeardAt, _asksToJoin) = (null, false);
            _contacts.Clear();
        }
    }

    private static string WhoWrites(in Envelope envelope) =>
        $"{envelope.FromAddress} of the cluster {envelope.Cluster} still writes to its member at {envelope.ToAddress}";

    // A name may have several records. Only the receiver can see that a connection has reached the wrong server.
    private void ReportWrongRoute(in Envelope envelope, MonoTime now) => AnswerStray(envelope, envelope.ToAddress, now);

    private void AnswerStray(in Envelope envelope, ServerAddress notAt, MonoTime now)
    {
        if (now >= _answerStrayAt)
        {
            _answerStrayAt = now + _options.AnnounceInterval;
            Announce(envelope.FromAddress, Describe(envelope.FromAddress) with { NotAt = notAt });
        }
    }

    // The first records are the first token. It must not come from a cluster that an operator mistakes for the old one.
    private ErrorReply? ObjectionOfFormerCluster(ServerRequest request, MonoTime now) =>
        request is WriteRecordsRequest && _applier.State.Records.Index == LogIndex.Zero
        && _claim is { } claim && now - claim.At <= _options.FailureTimeout
            ? new ErrorReply(ServerErrorKind.Refused, claim.Text) { Reason = ReasonCode.OtherCluster }
            : null;

    // The built-in engine writes to silent servers all the time. The messages of other engines carry no identities, so a server
    // that has taken the address of a member would never learn of this cluster.
    private void CallSilentServers(MonoTime now)
    {
        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            if (server.Id != _self.Id && (_members.Find(server) is not { } member
                || now - member.HeardAt > _options.AnnounceInterval * 2))
            {
                _outbox.SendTo(server.Id, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
            }
        }
    }
}
