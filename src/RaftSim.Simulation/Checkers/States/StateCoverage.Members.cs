using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.States;

// Membership states, detected from configurations and from leaders' events.
internal sealed partial class StateCoverage
{
    // The disk IDs of servers that a leader has removed from the configuration.
    private readonly Lookup<DiskId, bool> _removed = new();

    private void ObserveConfiguration(in ServerObservation step)
    {
        Configuration before = step.Before.Configuration;
        Configuration members = step.Now.Configuration;
        Mark(SimState.TwoVoters, servers > 2 && members.VoterCount == 2);
        Mark(SimState.OneVoter, servers > 1 && members.VoterCount == 1);
        if (step.Now.Role != RaftRole.Leader)
        {
            return;
        }

        Mark(SimState.LeaderWithoutVote, !members.IsVoter(step.Now.Self));
        foreach (ConfiguredServer server in before.Servers)
        {
            if (!members.TryFind(server.Id, out ConfiguredServer current) || current.Disk != server.Disk)
            {
                _removed.Add(server.Disk, true);
            }
        }

        foreach (ConfiguredServer server in members.Servers)
        {
            Mark(SimState.RemovedComesBack, !before.Contains(server.Id) && _removed.Contains(server.Disk));
        }
    }

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        switch (raised.Kind)
        {
            case ServerEventKind.Membership:
                MarkMembership(raised.Code);
                break;
            case ServerEventKind.Autopilot:
                MarkAutopilot(raised.Code);
                ObserveUpgrade(server);
                break;
            case ServerEventKind.HealthChanged:
                ObserveUpgrade(server);
                break;
            case ServerEventKind.Refused:
                Mark(SimState.FormerSelfAnswers, raised.Code.Reason == ReasonCode.FormerSelfAnswers);
                break;
            case ServerEventKind.Snapshot:
                MarkSnapshot(_nodes[server], raised.Code);
                break;
            case ServerEventKind.Disk:
                MarkDisk(_nodes[server], raised.Code);
                break;
            case ServerEventKind.Fatal:
                OnFatalError(_nodes[server]);
                break;
        }
    }

    private void MarkMembership(in EventCode code)
    {
        Mark(SimState.OldIdNewDisk, code.Reason == ReasonCode.SameIdNewFolder);
        Mark(SimState.FormerSelfRemoved, code.Reason == ReasonCode.SameAddress);
        Mark(SimState.CountsAsFailed, code is { Action: EventAction.Contact, Phase: EventPhase.Failed });
        Mark(SimState.AnswersAgain, code is { Action: EventAction.Contact, Phase: EventPhase.Done });
    }

    private void MarkAutopilot(in EventCode code)
    {
        bool isDone = code.Phase == EventPhase.Done;
        bool isRemoval = code.Action is EventAction.RemoveStale or EventAction.RemoveFailed;
        Mark(SimState.NonVoterPromoted, isDone && code.Action == EventAction.Promote);
        Mark(SimState.FailedRemoved, isDone && code.Action == EventAction.RemoveFailed);
        Mark(SimState.ActionFailed, code is { Phase: EventPhase.Failed, Action: not EventAction.ComputeState });
        Mark(SimState.ActionDropped, code.Phase == EventPhase.Dropped);
        Mark(SimState.RemovalAgainstMinQuorum, isRemoval && code.Reason == ReasonCode.MinQuorum);
        Mark(SimState.RemovalNotShown, isRemoval && code.Reason == ReasonCode.NotShown);
        if (code.Phase == EventPhase.Issued)
        {
            MarkIssued(code.Action, code.Reason);
        }
    }

    private void MarkSnapshot(TrackedNode node, in EventCode code)
    {
        Mark(SimState.StateRestored, code is { Action: EventAction.RestoreState, Phase: EventPhase.Done });
        Mark(SimState.RestoreDropped, code is { Action: EventAction.RestoreState, Phase: EventPhase.Dropped });
        Mark(SimState.SnapshotWithoutSpace, code.Reason == ReasonCode.DiskFull);
        Mark(SimState.SnapshotFetchedByNew,
            node.StartedEmpty && code is { Action: EventAction.FetchSnapshot, Phase: EventPhase.Done });
    }
}
