using RaftSim.Raft;

namespace RaftSim.Server;

// Carries out the effects of the inputs: writes, messages, applied commands and events.
public sealed partial class ServerNode
{
    private void CarryOut(MonoTime now)
    {
        if (!_self.HasConsensus)
        {
            return;
        }

        bool isSettling;
        do
        {
            if (_lostWrites.NoteLeader(now))
            {
                ScheduleCheck(now);
            }

            NoteLeadership(now);
            _shutdown.HandOverIfStopping(now);
            _leadership.Transfers.Settle(now);
            while (!_self.IsFailed && _self.Raft.TryTakeReady(out Ready ready))
            {
                CarryOut(ready);
                FollowUp(ready.Install, now);
            }

            _changes.Report(now);
            isSettling = SettleLostWrites(now);
        }
        while (!_self.IsFailed && (Lead(now) || isSettling));

        _snapshots.DoWhatIsDue(now);
        _log.Flush();
        HandleLogEvents(now);
    }

    private void CarryOut(in Ready ready)
    {
        if (ready.Write is { } batch)
        {
            _log.Append(batch);
        }

        _outbox.SendAll(ready.Messages);
        foreach (ReadOnlyMemory<LogEntry> slice in ready.Committed)
        {
            _applier.Commit(slice.Span);
        }

        // Reads come after the committed entries, because a read must find those applied.
        foreach (ref readonly ReadReady read in ready.Reads)
        {
            _confirmedReads.Add(read.Context);
        }
    }

    // Does what must wait until the engine's output has been read.
    private void FollowUp(SnapshotOffer? offer, MonoTime now)
    {
        _outbox.ReportUnreachable(now);
        if (offer is not null)
        {
            _snapshots.HandleOffer(offer.Value, now);
        }

        _applier.Flush(now);
        AnswerReads();
    }
}
