using RaftSim.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// Detects that a leader is isolated, or that its disk hangs. DotNext's rounds would notice the first late, and the second never.
/// One instance per term, used only by the server loop.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="committed">The committed configuration.</param>
/// <param name="electionTimeout">The election timeout.</param>
/// <param name="electedAt">When the leadership began.</param>
internal sealed class LeaderMonitor(
    DotNextNode node, CommittedConfiguration committed, Duration electionTimeout, MonoTime electedAt)
{
    // In election timeouts. Heartbeats may queue behind a large request on a slow link.
    private const int SilenceTimeouts = 2;

    private readonly Dictionary<DiskId, MonoTime> _respondedAt = [];
    private readonly LeaderDiskMonitor _disk = new(electionTimeout);
    private MonoTime _listeningSince = electedAt;
    private MonoTime _checkedAt = electedAt;

    /// <summary>Records that a server has responded to a <see cref="PeerHeartbeat"/>.</summary>
    public void RecordResponse(DiskId from, MonoTime now) => _respondedAt[from] = now;

    /// <summary>Whether a server has responded to a heartbeat, which proves that its node is running.</summary>
    public bool HasResponded(DiskId disk) => _respondedAt.ContainsKey(disk);

    /// <summary>Whether a majority still responds, be it to heartbeats or to DotNext's requests (dissertation §6.2).</summary>
    public bool HasQuorum(MonoTime now)
    {
        // This server sends no heartbeats while it is paused, or while its clock jumps.
        if (now - _checkedAt > electionTimeout)
        {
            _listeningSince = now;
        }

        _checkedAt = now;
        MemberList members = node.Members.List;
        return members.Names.Count(IsResponsive) > members.Members.Count / 2;

        bool IsResponsive(string name)
        {
            MonoTime heartbeat = _respondedAt.GetValueOrDefault(committed.Current.Find(name).Disk);
            MonoTime request = node.ProgressOf(name)?.RespondedAt ?? default;
            MonoTime latest = MonoTime.Max(_listeningSince, MonoTime.Max(heartbeat, request));
            return string.Equals(name, node.Name, StringComparison.Ordinal) || now - latest < electionTimeout * SilenceTimeouts;
        }
    }

    /// <summary>Whether the leader should step down for its disk, by the rules of <see cref="LeaderDiskMonitor"/>.</summary>
    public bool DetectHungDisk(MonoTime now)
    {
        LogIndex durable = new((ulong)node.Log.DurableIndex);
        AppendSender[] senders = [.. node.Replicators.InUse.Select(static member => member.Sender)];

        // A successor needs the votes of a majority, and a vote times out like a request. So that majority must be faster.
        long prompt = senders.Select(static sender => sender.PromptIndex).OrderDescending()
            .ElementAtOrDefault(node.Members.List.Members.Count / 2);
        _disk.Compare(durable, new((ulong)prompt), now);
        bool blocksVoter = node.IsDiskStalled && senders.Any(static sender => sender.WaitsForDisk);
        return _disk.DetectHang(durable, blocksVoter, now) || now >= _disk.Deadline;
    }
}
