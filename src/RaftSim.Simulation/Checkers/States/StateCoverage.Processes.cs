using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using RaftSim.Storage;

namespace RaftSim.Simulation.States;

// Process and disk states: stops, and what survives a restart.
internal sealed partial class StateCoverage
{
    private const int ManyIncarnations = 10;
    private static readonly Duration _longOutage = Duration.Seconds(5);

    // The number of servers that were up and are now down, and when the majority was lost.
    private int _down;
    private Duration _majorityLostAt;

    private bool HasMajority => servers - _down > servers / 2;

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        TrackedNode node = _nodes[server];
        Mark(SimState.StopsWithTenOpen, node.PendingRequests >= ManyPending);
        Mark(SimState.NamesNotSynced, node.HasUnsyncedDirectory);
        node.PendingRequests = 0;
        node.HasUnsyncedDirectory = false;
        if (!node.IsUp)
        {
            Mark(SimState.StopsBeforeStarted);
            return;
        }

        MarkRoleAtStop(node);
        Mark(SimState.FetchStops, node.FetchIndex > node.Commit);
        node.IsUp = false;
        bool hadMajority = HasMajority;
        _down++;
        if (hadMajority && !HasMajority)
        {
            _majorityLostAt = now();
        }

        Mark(SimState.ThreeDown, _down >= 3);
    }

    private void OnStarted(TrackedNode node, in ServerObservation step)
    {
        bool hadMajority = HasMajority;
        if (node.Incarnation > 0 && !node.IsUp)
        {
            _down--;
        }

        Mark(SimState.MajorityDownFiveSeconds, !hadMajority && HasMajority && now() - _majorityLostAt >= _longOutage);
        Mark(SimState.TenLives, step.Incarnation >= ManyIncarnations);
        ref readonly RaftStatus status = ref step.Now;
        bool isNew = status.LastIndex == LogIndex.Zero;
        bool hasSnapshot = status.Snapshot.Index > LogIndex.Zero;
        Mark(SimState.StartFromSnapshot, hasSnapshot && status.LastIndex == status.Snapshot.Index);
        Mark(SimState.StartFromSnapshotAndLog, hasSnapshot && status.LastIndex > status.Snapshot.Index);
        node.StartedEmpty = isNew;
        node.FetchIndex = LogIndex.Zero;
        if (node.Incarnation == 0 || node.Disk != step.Disk)
        {
            Mark(SimState.OtherDisk, node.Incarnation > 0);
            return;
        }

        Mark(SimState.VoterStartsAgain, status.Term == node.Term && !status.Vote.IsNone);
        Mark(SimState.TermNotOnDisk, status.Term < node.Term);
        Mark(SimState.TailNotOnDisk, status.LastIndex < node.LastIndex);
        Mark(SimState.UnsyncedKept, status.LastIndex > node.DurableIndex && node.LastIndex > node.DurableIndex);
    }

    /// <summary>Records that an event-triggered fault was injected.</summary>
    private void OnTriggeredFault(TriggerEvent trigger)
    {
        Mark(SimState.StruckWhenPromoted, trigger == TriggerEvent.Promoted);
        Mark(SimState.StruckWhenAddedAgain, trigger == TriggerEvent.AddedAgain);
        Mark(SimState.CrashBeforeFirstSync, trigger == TriggerEvent.RestartedUnsynced);
        Mark(SimState.LateAnswersAfterElection, trigger == TriggerEvent.LateResponses);
    }

    /// <summary>Records that a disk operation was executed or has failed.</summary>
    private void OnDiskOperation(int server, DiskOpKind kind, FileId file)
    {
        switch (kind)
        {
            case DiskOpKind.SyncDirectory:
                _nodes[server].HasUnsyncedDirectory = false;
                break;
            case DiskOpKind.Create or DiskOpKind.Rename or DiskOpKind.Delete:
                _nodes[server].HasUnsyncedDirectory = true;
                Mark(SimState.SegmentDropped, kind == DiskOpKind.Delete && LogFormat.TryParseName(file, out _));
                break;
        }
    }

    private void MarkDisk(TrackedNode node, in EventCode code)
    {
        bool isFull = code.Reason == ReasonCode.DiskFull;
        Mark(isFull ? SimState.DiskFull : SimState.SpaceAgain);
        Mark(SimState.LeaderDiskFull, isFull && node.IsLeader);
    }

    private void OnFatalError(TrackedNode node)
    {
        Mark(node.IsUp ? SimState.GivesUp : SimState.FolderRefused);
        Mark(SimState.LeaderGivesUp, node.IsLeader);
    }
}
