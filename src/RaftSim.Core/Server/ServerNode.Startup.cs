using RaftSim.Raft;

namespace RaftSim.Server;

// Starts a server from its data folder: recovery, and the forming of a first cluster.
public sealed partial class ServerNode
{
    // Starts the consensus after the log was read and the snapshot before it, if any, was restored.
    private void StartIfRecovered(MonoTime now)
    {
        if (_self.HasConsensus || !_snapshots.IsRecovered(out SnapshotHandle? snapshot))
        {
            return;
        }

        RecoveredState recovered = _log.Recovered with { Snapshot = snapshot };
        _self.EnterCluster(recovered.Cluster, isSaved: true);
        if (_self.Cluster.IsNone && snapshot is not null)
        {
            // The server stopped after it had stored its first snapshot, and before its log recorded the cluster.
            _self.EnterCluster(_snapshots.StoredCluster, isSaved: false);
        }

        StartRaft(recovered, now);
        RaftStatus status = _self.Raft.Status;
        _events.Raise(ServerEventKind.Started, new(EventAction.Start, EventPhase.Done), status.LastIndex == LogIndex.Zero
            ? $"{_options.Name} starts with an empty log as {_self.Id}"
            : $"{_options.Name} starts as {_self.Id} with a log to index {status.LastIndex}, term {status.Term}"
                + (snapshot is null ? "" : $", and a snapshot of index {snapshot.Last.Index}"));
        if (_discovery.Start(now))
        {
            HandleLogEvents(now);
        }
    }

    private void StartRaft(RecoveredState recovered, MonoTime now)
    {
        IConsensus raft = _engine?.Start(new ConsensusStart(_options, _self.Id, _self.Disk, recovered, now)
        {
            AddressOf = _members.AddressOf,
        })
            ?? new RaftNode(
                _options.Raft with { Self = _self.Id, HoldsCommitBack = true }, recovered, _prng.Derive(RaftStream), now);
        _self.Start(raft, now);
        _changes.Start();
        _members.Start(now);
    }

    private void FinishForming(RecoveredState formed, MonoTime now)
    {
        _self.EnterCluster(formed.Cluster, isSaved: true);
        StartRaft(formed, now);
        _events.Raise(ServerEventKind.ClusterFormed, new(EventAction.FormCluster, EventPhase.Done),
            $"{_options.Name} forms the cluster {_self.Cluster}");

        // Only this server has a log, so no other server can lead, and there is no reason to wait.
        _self.Raft.Campaign(now);
    }
}
