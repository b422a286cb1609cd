using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

// Runs the autopilot of a leader: provides its inputs and carries out its actions.
public sealed partial class ServerNode
{
    private readonly AutopilotView _view;

    // The number of the action under way; 0 for none. Its index is 0 for a transfer of leadership.
    private ulong _actionId;
    private LogIndex _actionIndex;
    private Term _actionTerm;

    private bool RunAutopilot(MonoTime now)
    {
        if (!_autopilot.IsRunning)
        {
            return false;
        }

        SettleAction(now);
        PruneAfterAdmission(now);
        if (now >= _autopilot.NextDeadline)
        {
            ReportSilence(now);
            _autopilot.Tick(Look(now), now);
        }

        bool acted = false;
        while (_autopilot.TryTakeReady(out AutopilotReady ready))
        {
            foreach (AutopilotEvent autopilotEvent in ready.Events)
            {
                ServerEventKind kind = autopilotEvent.Kind == AutopilotEventKind.Health
                    ? ServerEventKind.HealthChanged : ServerEventKind.Autopilot;
                _events.Raise(kind, autopilotEvent.Code, autopilotEvent.Text, autopilotEvent.Server);
                Remember(autopilotEvent, now);
            }

            if (ready.StatsFrom.Count > 0)
            {
                _members.Roster.Update(_reports.ListMembers(_self.Raft.Status, now).Select(static server => server.Member), now);
            }

            foreach (ServerId server in ready.StatsFrom)
            {
                AskStats(server, ready.StatsRound);
            }

            if (ready.Action is not null)
            {
                acted = true;
                Act(ready.Action, now);
            }
        }

        return acted;
    }

    private void AskStats(ServerId id, ulong round)
    {
        if (_self.Raft.Configuration.TryFind(id, out ConfiguredServer server))
        {
            StatsRequest request = new(round) { Roster = _members.Roster.PartFor(id) };
            _outbox.Send(server, Lane.Datagram, ServerMessage.Of(request));
        }
    }

    private void TakeStats(in Envelope envelope, StatsReply reply, MonoTime now)
    {
        _members.SenderOf(envelope)!.IsDiskFull = reply.IsDiskFull;

        // A report counts only if it comes from the configured data folder and place. The former self of a wiped server
        // must not look healthy because of what its successor reports, nor an original because of its copy.
        bool isMember = _self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
            && server.Disk == envelope.FromDisk && _members.Places.IsAt(server, envelope.FromAddress);
        if (isMember && _autopilot.IsRunning)
        {
            _members.Roster.Acknowledge(envelope.From, reply.RosterVersion);
            _autopilot.StatsReceived(envelope.From, reply.Round, reply.Stats, now);
        }
    }

    private void Act(AutopilotAction action, MonoTime now)
    {
        ConfigurationChangeKind? kind = action.Kind switch
        {
            AutopilotActionKind.Promote => ConfigurationChangeKind.Promote,
            AutopilotActionKind.Demote => ConfigurationChangeKind.Demote,
            AutopilotActionKind.RemoveStale or AutopilotActionKind.RemoveFailed => ConfigurationChangeKind.Remove,
            _ => null,
        };
        ProposeOutcome outcome = kind is null
            ? _self.Raft.TransferLeadership(action.Server, now)
            : ChangeConfiguration(new ConfigurationChange(kind.Value, action.Server) { MayReturn = true }, now);
        if (outcome.IsAccepted)
        {
            _actionId = action.Id;
            _actionIndex = outcome.First;
            _actionTerm = outcome.Term;
        }
        else
        {
            bool isDone = outcome.Result == ProposeResult.NoChange;
            _autopilot.ActionCompleted(action.Id, isDone, TextOf(outcome.Result), now);
        }
    }

    // Every change of the configuration goes through this method, because each one carries the record for upgrades.
    // The settings may have changed since the latest state, and with them the versions that count.
    private ProposeOutcome ChangeConfiguration(in ConfigurationChange change, MonoTime now, bool isWanted = false)
    {
        bool isReplica = change.Kind == ConfigurationChangeKind.AddNonVoter
            && _members.Table.FindLatest(change.Server)?.Announcement is { } announced
            && ServerTraits.IsReadReplica(announced.Meta);
        AutopilotState? state = AutopilotStateAt(now);
        return _self.Raft.ChangeConfiguration(
            VoterRecord.Into(change, _self.Raft.Configuration, state, isWanted, isReplica), now);
    }

    // An action has ended when the entry at its index is committed. If that entry has the action's term, it is the
    // action's own, because no other leader writes entries of that term. A transfer has no entry: if it is over and
    // this server still leads, it has failed.
    private void SettleAction(MonoTime now)
    {
        if (_actionId != 0 && _actionIndex == LogIndex.Zero)
        {
            if (_self.Raft.TransferTarget.IsNone)
            {
                ulong failed = _actionId;
                _actionId = 0;
                _autopilot.ActionCompleted(failed, false, TransferTimedOut, now);
            }
        }
        else if (_actionId != 0 && _self.Raft.Commit >= _actionIndex)
        {
            ulong done = _actionId;
            _actionId = 0;
            _autopilot.ActionCompleted(done, _self.Raft.IsOfTerm(_actionIndex, _actionTerm), "", now);
        }
    }

    // Source: raft-autopilot, AddServer: a new server may replace a dead one. The prune waits until the addition is
    // committed, because only one change can be pending.
    private void PruneAfterAdmission(MonoTime now)
    {
        if (_admission != LogIndex.Zero && _self.Raft.Commit >= _admission)
        {
            _admission = LogIndex.Zero;
            _autopilot.RequestPrune(now);
        }
    }

    private AutopilotInputs Look(MonoTime now)
    {
        RaftStatus status = _self.Raft.Status;
        LogPosition last = new(status.LastIndex, status.LastTerm);
        return _view.Gather(_self.Id, status.Configuration, last, EffectiveSettings, now, _self.WallTimeAt(now));
    }

    // Switches off the settings that need servers without a vote, if the engine does not support such servers.
    private AutopilotConfig? EffectiveSettings => _applier.State.Autopilot is { } settings && !_self.HasNonVoters
        ? settings with { EnableRedundancyZones = false, DisableUpgradeMigration = true, EnableCustomUpgrades = false }
        : _applier.State.Autopilot;

    private void ReportSilence(MonoTime now)
    {
        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            switch (_members.Detector.TakeChange(server, now))
            {
                case true:
                    _events.Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Done),
                        $"{_members.Display(server.Id)} answers again", server.Id);
                    break;
                case false:
                    _events.Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Failed, ReasonCode.Silent),
                        $"{_members.Display(server.Id)} was not heard for {_options.FailureTimeout}: it counts as failed",
                            server.Id);
                    break;
            }
        }
    }
}
