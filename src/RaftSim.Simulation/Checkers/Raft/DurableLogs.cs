namespace RaftSim.Simulation.Checkers;

/// <summary>
/// What was last known to be durable on each disk. A disk counts even while its server is down or after it was wiped: its
/// acknowledgement was valid when it was sent.
/// </summary>
internal sealed class DurableLogs
{
    private readonly Lookup<DiskId, (ReplicaLog Log, LogIndex Durable)> _logs = new();

    public void Record(in ServerObservation observation) =>
        _logs[observation.Disk] = (observation.Log, observation.Now.DurableIndex);

    /// <summary>Returns whether a disk has the prefix of a log, given by its last index and its hash.</summary>
    public bool Has(DiskId disk, LogIndex index, ulong prefixHash) =>
        _logs.TryFind(disk, out (ReplicaLog Log, LogIndex Durable) replica)
        && replica.Durable >= index && replica.Log.LastIndex >= index && replica.Log.HashAt(index) == prefixHash;
}
