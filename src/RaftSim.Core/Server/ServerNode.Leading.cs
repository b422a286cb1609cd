using RaftSim.Raft;

namespace RaftSim.Server;

// Begins and ends leadership. Decides when this server is ready, and writes the first settings.
public sealed partial class ServerNode
{
    // Returns true if something was done that may have produced new output of the consensus.
    private bool Lead(MonoTime now)
    {
        if (_leadership.Term is null || _self.Raft.Role != RaftRole.Leader)
        {
            return _leadership.Term is not null;
        }

        bool acted = false;
        if (_leadership.TryBecomeReady(now))
        {
            acted = _callers.Pending.WaitingCount > 0;
            AdvanceWaiting(now);
        }

        return _leadership.Act(now) || acted;
    }

    private void NoteLeadership(MonoTime now)
    {
        if (!_leadership.TryChangeTerm(now))
        {
            return;
        }

        if (_leadership.Term is { } term)
        {
            _taken.Begin(term);
        }

        AbandonReads();
        RepeatProposed();
        if (_callers.Pending.WaitingCount > 0)
        {
            AdvanceWaiting(now);
            ScheduleCheck(now);
        }
    }
}
