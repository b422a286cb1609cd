using RaftSim.Raft;

namespace RaftSim.Server;

// Starts a server from its data folder: recovery, and the forming of a first cluster.
public sealed partial class ServerNode
{
    private static readonly Term _formingTerm = new(1);

    // Whether the formation delay has passed.
    private bool _hasListened;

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

        _first = new FirstCluster(_options.Peers, new PeerIdentity(_options.Address, _self.Id, _self.Disk), _options.Region);
        StartRaft(recovered, now);
        BeginToJoin();
        _announceAt = now;
        RaftStatus status = _self.Raft.Status;
        _events.Raise(ServerEventKind.Started, new(EventAction.Start, EventPhase.Done), status.LastIndex == LogIndex.Zero
            ? $"{_options.Name} starts with an empty log as {_self.Id}"
            : $"{_options.Name} starts as {_self.Id} with a log to index {status.LastIndex}, term {status.Term}"
                + (snapshot is null ? "" : $", and a snapshot of index {snapshot.Last.Index}"));
        if (_self.IsEmpty && MayForm && _options.FormationDelay > Duration.Zero)
        {
            _events.Raise(ServerEventKind.Membership, new(EventAction.FormCluster, EventPhase.Issued),
                $"{_options.Name} listens for {_options.FormationDelay} before it forms a cluster, in case it had one before");
        }

        TryForm(now);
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
        _told = Told.Of(raft);
        _members.Start(now);
    }

    // A server that follows a leader belongs to a running cluster, even if no entry has reached it yet.
    private bool AgreesToForm => _self.IsEmpty && _self.Raft.Leader.IsNone && _hasListened && !_asksToJoin;

    // Everything is written as one batch, so cluster id, term and first configuration are stored together or not at all.
    private void TryForm(MonoTime now)
    {
        _hasListened = now - _self.StartedAt >= _options.FormationDelay;
        if (_log.IsForming || !_self.Cluster.IsNone || !_self.IsEmpty || !MayForm || !_hasListened
            || _first!.TryForm(out _) is not { } configuration || !HasDistinctNames(configuration))
        {
            return;
        }

        LogEntry[] entries =
        [
            new(new LogIndex(1), _formingTerm, EntryKind.Configuration, _options.Raft.Codec.Encode(configuration)),
        ];
        _log.WriteFirst(new RecoveredState
        {
            Cluster = _identities.NewClusterId(),
            HardState = new HardState(_formingTerm, default),
            Entries = entries,
        });
        HandleLogEvents(now);
    }

    private bool HasDistinctNames(Configuration configuration)
    {
        SortedDictionary<string, ServerAddress> owners = new(StringComparer.Ordinal);
        foreach (ConfiguredServer server in configuration.Servers)
        {
            string name = _members.NameOf(server);
            if (!owners.TryAdd(name, server.Address))
            {
                _events.RefuseOnce(
                    EventAction.FormCluster, ReasonCode.SameName, $"the servers at {owners[name]} and {server.Address} "
                    + $"are both called {name}: no cluster forms before each has a name of its own", server.Id);
                return false;
            }
        }

        return true;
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

    // A server without a log does not belong to any cluster yet, whatever it knew before. It joins the cluster that
    // addresses it by its identity.
    private void Join(ClusterId cluster)
    {
        _self.EnterCluster(cluster, isSaved: false);
        _events.Raise(ServerEventKind.ClusterJoined, new(EventAction.JoinCluster, EventPhase.Done),
            $"{_options.Name} joins the cluster {cluster}");
    }
}
