namespace RaftSim.Server;

// Receives and sends messages. Identities are checked here, so that the engines see only messages that are meant for them.
public sealed partial class ServerNode
{
    private void Receive(in Envelope received, MonoTime now)
    {
        if (!_self.HasConsensus || _log.IsForming)
        {
            return;
        }

        if (!_gate.IsForThisServer(received, now))
        {
            return;
        }

        if (_gate.OtherSpellingOf(received) is { IsNone: false } configured)
        {
            TakeMessage(received with { FromAddress = configured }, now);
        }
        else
        {
            TakeMessage(received, now);
        }
    }

    private void TakeMessage(in Envelope envelope, MonoTime now)
    {
        if (envelope.Message.Kind == ServerMessageKind.Announcement)
        {
            HandleAnnouncement(envelope, (Announcement)envelope.Message.Body!, now);
            return;
        }

        if (!_gate.TryAccept(envelope, now))
        {
            return;
        }

        switch (envelope.Message.Kind)
        {
            case ServerMessageKind.Raft:
                _gate.PassToConsensus(envelope, now);
                break;
            case ServerMessageKind.StatsRequest:
                _reports.AnswerStats(envelope, (StatsRequest)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.StatsReply:
                _leadership.Autopilot.HandleStats(envelope, (StatsReply)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.Forward:
                TakeForwarded(envelope, (ForwardedRequest)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.ForwardReply:
                TakeForwardedReply((ForwardedReply)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.SnapshotRequest:
                _snapshots.Sender.Serve(envelope, (SnapshotRequest)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.SnapshotChunk:
                _snapshots.Fetcher.HandleChunk(envelope, (SnapshotChunk)envelope.Message.Body!, now);
                break;
            default:
                _events.RefuseOnce(EventAction.AcceptMessage, ReasonCode.UnknownMessage,
                    $"a message of an unknown kind came from {envelope.FromAddress}", envelope.From);
                break;
        }
    }

    private void HandleAnnouncement(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        switch (_discovery.Hear(envelope, announcement, now))
        {
            case AnnouncementOutcome.FromMember:
                _leadership.Autopilot.Driver.ServerAnnounced(envelope.From);
                break;
            case AnnouncementOutcome.FromOutsider:
                _leadership.Welcome(envelope, announcement, now);
                break;
            case AnnouncementOutcome.FormsCluster:
                HandleLogEvents(now);
                break;
        }
    }
}
