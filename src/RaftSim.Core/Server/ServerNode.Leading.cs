using RaftSim.Raft;

namespace RaftSim.Server;

// Begins and ends leadership. Decides when this server is ready, and writes the first settings.
public sealed partial class ServerNode
{
    private Term? _leadingTerm;
    private bool _isReady;
    private bool _isInitializing;

    // No process listens at the address any longer.
    private void TakeRefusal(ServerAddress address, MonoTime now)
    {
        if (_self.BuiltIn is { Leader: { IsNone: false } leader } raft && _members.AddressOf(leader) == address)
        {
            raft.NoteStopped(leader, now);
        }
    }

    private void NoteLeadership(MonoTime now)
    {
        Term? leads = _self.Raft.Role == RaftRole.Leader ? _self.Raft.Term : null;
        if (leads == _leadingTerm)
        {
            return;
        }

        _autopilot.Stop();
        _history.Clear();
        _isReady = false;
        _isInitializing = false;
        _actionId = 0;
        _admission = LogIndex.Zero;
        _abandonRestoreAt = MonoTime.Never;
        _leadingTerm = leads;
        if (leads is { } term)
        {
            _taken.Begin(term);
            _members.BeginTerm(now);
            ClusterTimeAt(now);
        }

        AbandonReads();
        RepeatProposed();
        if (_callers.Pending.WaitingCount > 0)
        {
            AdvanceWaiting(now);
            ScheduleCheck(now);
        }
    }

    // Returns true if something was done that may have produced new output of the Raft engine.
    private bool Lead(MonoTime now)
    {
        if (_leadingTerm is null || _self.Raft.Role != RaftRole.Leader)
        {
            return _leadingTerm is not null;
        }

        bool acted = BecomeReady(now);
        if (_isReady && _applier.State.Autopilot is not null && !_autopilot.IsRunning)
        {
            _autopilot.Start(now);
        }

        acted |= AbandonIdleRestore(now);
        acted |= CorrectAddresses(now);
        return RunAutopilot(now) || acted;
    }

    // A leader is ready when an entry of its term is committed and everything before that entry is applied.
    private bool BecomeReady(MonoTime now)
    {
        bool acted = false;
        if (!_isReady && _self.Raft.HasCommittedThisTerm)
        {
            _isReady = true;

            // Only now is the time that others have led known completely. From here on, this server adds its own.
            ClusterTimeAt(now);
            acted = _callers.Pending.WaitingCount > 0;
            AdvanceWaiting(now);
        }

        if (_isReady && _applier.State.Autopilot is null && !_isInitializing)
        {
            InitializeAutopilotCommand first =
                new(_options.InitialAutopilot) { Id = _identities.NextCommand(_self.Id), Time = _self.WallTimeAt(now) };
            ProposeOutcome outcome = _self.Raft.Propose([new Proposal(Wire.WireCodec.EncodeCommand(first))], now);
            _isInitializing = outcome.IsAccepted;
            acted |= outcome.IsAccepted;
        }

        return acted;
    }
}
