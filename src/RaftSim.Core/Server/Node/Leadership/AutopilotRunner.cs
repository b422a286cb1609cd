using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Runs the leader's autopilot: polls server stats, raises its events and executes its actions.</summary>
internal sealed class AutopilotRunner(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, StatusReports reports,
    LeaderAutopilot autopilot, ConfigurationChanges changes, Removals removals, LeaderPreference preference,
    LeaderStepDown stepDown)
{
    // The id of the action in progress; 0 for none. Its index is 0 for a leadership transfer.
    private ulong _actionId;
    private LogIndex _actionIndex;
    private Term _actionTerm;

    // The index of the entry that admits a server, until that entry is committed; 0 for none.
    private LogIndex _admissionIndex;


    public MonoTime NextDeadline =>
        autopilot.Driver.IsRunning ? MonoTime.Min(autopilot.Driver.NextDeadline, preference.NextDeadline) : MonoTime.Never;

    /// <summary>Stops autopilot, because the term has ended.</summary>
    public void Stop()
    {
        autopilot.Stop();
        preference.Reset();
        _actionId = 0;
        _admissionIndex = LogIndex.Zero;
    }

    /// <summary>Records that the latest configuration admits a server.</summary>
    public void RecordAdmission() => _admissionIndex = self.Raft.ConfigurationIndex;

    /// <summary>Runs the work that is due. Returns whether an action was started.</summary>
    public bool Run(MonoTime now)
    {
        if (!autopilot.Driver.IsRunning)
        {
            return false;
        }

        CompleteActionIfDone(now);
        PruneAfterAdmission(now);
        bool acted = false;
        bool isDue = now >= NextDeadline;
        if (now >= autopilot.Driver.NextDeadline)
        {
            ReportLivenessChanges(now);
            autopilot.CheckLocalServer(now);
            autopilot.Driver.Tick(autopilot.GatherInputs(now), now);
            acted = stepDown.TryBegin(autopilot.State, now);
            ReportConflictingSettings();
        }

        // The upgrade voter record, which is attached to every change, needs the server versions from autopilot's state.
        if (self.Raft.UnrecordedChange is { } change && autopilot.State is not null)
        {
            acted |= changes.Propose(change, now).IsAccepted;
        }

        while (autopilot.Driver.TryTakeReady(out AutopilotReady ready))
        {
            foreach (AutopilotEvent autopilotEvent in ready.Events)
            {
                Raise(autopilotEvent, now);
            }

            if (ready.StatsFrom.Count > 0)
            {
                members.Roster.Update(reports.ListMembers(self.Raft.Status, now).Select(static server => server.Member), now);
            }

            foreach (ServerId server in ready.StatsFrom)
            {
                RequestStats(server, ready.StatsRound);
            }

            if (ready.Action is not null)
            {
                acted = true;
                Execute(ready.Action, now);
            }
        }

        if (isDue)
        {
            acted |= TryTransferByPriority(now);
        }

        return acted;
    }

    private static ConfigurationChange SuffrageChange(ConfigurationChangeKind kind, AutopilotAction action) =>
        new(kind, action.Server) { MayReturn = true };

    private void Raise(AutopilotEvent autopilotEvent, MonoTime now)
    {
        ServerEventKind kind = autopilotEvent.Kind == AutopilotEventKind.Health
            ? ServerEventKind.HealthChanged : ServerEventKind.Autopilot;
        events.Raise(kind, autopilotEvent.Code, autopilotEvent.Text, autopilotEvent.Server, autopilotEvent.Reason);
        autopilot.RecordEvent(autopilotEvent, now);
    }

    // Membership changes and other transfers come first.
    private bool TryTransferByPriority(MonoTime now)
    {
        bool isBusy = _actionId != 0 || self.Raft.ConfigurationIndex > self.Raft.Commit || !self.Raft.TransferTarget.IsNone;
        if (preference.Advance(isBusy ? null : autopilot.ActiveState, now) is not { } transfer)
        {
            return false;
        }

        Raise(transfer, now);
        return true;
    }

    private void RequestStats(ServerId id, ulong round)
    {
        if (self.Raft.Configuration.TryFind(id, out ConfiguredServer server))
        {
            StatsRequest request = new(round) { Roster = members.Roster.DeltaFor(id), Verdict = autopilot.VerdictOn(id) };
            outbox.Send(server, Lane.Datagram, ServerMessage.Of(request));
        }
    }

    // A stopped server counts as healthy until the failure timeout, which a stall of the leader extends. If too few of the
    // resulting voters run, the change could neither commit nor be undone.
    private string? QuorumLossReason(AutopilotAction action, MonoTime now)
    {
        Configuration configuration = self.Raft.Configuration;
        bool isPromotion = action.Kind == AutopilotActionKind.Promote;
        bool removesVote = action.Kind != AutopilotActionKind.TransferLeadership && configuration.IsVoter(action.Server);
        if (!isPromotion && !removesVote)
        {
            return null;
        }

        int voters = configuration.VoterCount + (isPromotion ? 1 : -1);
        int responsive = 1 + self.Raft.GetProgress().Count(other => Responds(other) && WillVote(other.Server));
        return responsive >= AutopilotEngine.Quorum(voters) ? null : string.Create(
            CultureInfo.InvariantCulture, $"only {responsive} of the resulting {voters} voters respond, which is not a majority");

        bool Responds(ProgressStatus other) => now - other.LastContact <= self.Options.ElectionTimeout;

        bool WillVote(ServerId server) => server == action.Server ? isPromotion : configuration.IsVoter(server);
    }

    private void Execute(AutopilotAction action, MonoTime now)
    {
        if (QuorumLossReason(action, now) is { } reason)
        {
            autopilot.Driver.ActionCompleted(action.Id, false, reason, now);
            return;
        }

        ProposeOutcome outcome = action.Kind switch
        {
            AutopilotActionKind.Promote => changes.Propose(SuffrageChange(ConfigurationChangeKind.Promote, action), now),
            AutopilotActionKind.Demote => changes.Propose(SuffrageChange(ConfigurationChangeKind.Demote, action), now),
            AutopilotActionKind.RemoveStale or AutopilotActionKind.RemoveFailed => removals.RemoveDead(action.Server, now),
            _ => self.Raft.TransferLeadership(action.Server, now),
        };
        if (outcome.IsAccepted)
        {
            _actionId = action.Id;
            _actionIndex = outcome.First;
            _actionTerm = outcome.Term;
        }
        else
        {
            bool isDone = outcome.Result == ProposeResult.NoChange;
            autopilot.Driver.ActionCompleted(action.Id, isDone, ProposeErrors.Of(outcome.Result), now);
        }
    }

    // An action completes when its index is committed. It succeeded if the entry there has the action's term, because no other
    // leader writes entries in that term. A leadership transfer has no entry: if it has ended and this server is still the
    // leader, it failed.
    private void CompleteActionIfDone(MonoTime now)
    {
        if (_actionId != 0 && _actionIndex == LogIndex.Zero)
        {
            if (self.Raft.TransferTarget.IsNone)
            {
                ulong failed = _actionId;
                _actionId = 0;
                autopilot.Driver.ActionCompleted(failed, false, ProposeErrors.TransferTimedOut, now);
            }
        }
        else if (_actionId != 0 && self.Raft.Commit >= _actionIndex)
        {
            ulong done = _actionId;
            _actionId = 0;
            autopilot.Driver.ActionCompleted(done, self.Raft.IsOfTerm(_actionIndex, _actionTerm), "", now);
        }
    }

    // Source: raft-autopilot, AddServer: a new server may replace a dead one. The prune waits until the addition is
    // committed, because only one change can be pending.
    private void PruneAfterAdmission(MonoTime now)
    {
        if (_admissionIndex != LogIndex.Zero && self.Raft.Commit >= _admissionIndex)
        {
            _admissionIndex = LogIndex.Zero;
            autopilot.Driver.RequestPrune(now);
        }
    }

    private void ReportConflictingSettings()
    {
        foreach (string text in autopilot.ConflictingSettings)
        {
            events.ReportRefusal(EventAction.ChangeSettings, ReasonCode.None, text, default);
        }
    }

    private void ReportLivenessChanges(MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            switch (members.Detector.TakeChange(server, now))
            {
                case true:
                    events.Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Done),
                        $"{members.DisplayName(server.Id)} is responding again", server.Id);
                    break;
                case false:
                    events.Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Failed, ReasonCode.Silent),
                        $"{members.DisplayName(server.Id)} has not responded for {self.Options.FailureTimeout}: "
                            + "it is marked as failed",
                        server.Id);
                    break;
            }
        }
    }
}
