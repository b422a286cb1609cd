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

    private readonly Dictionary<DiskId, (MonoTime At, bool IsDiskStalled)> _responses = [];

    /// <summary>Records that a server has responded to a <see cref="PeerHeartbeat"/>.</summary>
    public void RecordResponse(DiskId from, bool isDiskStalled, MonoTime now) => _responses[from] = (now, isDiskStalled);

    /// <summary>Whether a server has reported a stalled disk, with which it would not campaign.</summary>
    public bool IsDiskStalled(DiskId disk) => _responses.GetValueOrDefault(disk).IsDiskStalled;

    /// <summary>Whether a server has responded to a heartbeat, which proves that its node is running.</summary>
    public bool HasResponded(DiskId disk) => _responses.ContainsKey(disk);

    /// <summary>Whether a majority still responds, be it to heartbeats or to DotNext's requests (dissertation §6.2).</summary>
    public bool HasQuorum(MonoTime now)
    {
        MemberList members = node.Members.List;
        return members.Names.Count(IsResponsive) > members.Members.Count / 2;

        bool IsResponsive(string name)
        {
            MonoTime heartbeat = _responses.GetValueOrDefault(committed.Current.Find(name).Disk).At;
            MonoTime request = node.ProgressOf(name)?.RespondedAt ?? default;
            MonoTime latest = MonoTime.Max(electedAt, MonoTime.Max(heartbeat, request));
            return string.Equals(name, node.Name, StringComparison.Ordinal) || now - latest < electionTimeout * SilenceTimeouts;
        }
    }

    /// <summary>
    /// Whether the leader's disk is stalled, and a majority is ahead of it or waits for it. A successor needs the votes of that
    /// majority, and a vote times out like a request. A disk that is only slow delays no commit.
    /// </summary>
    public bool DetectHungDisk(MonoTime now)
    {
        return node.IsDiskStalled && node.Replicators.InUse.Count(IsFaster) > node.Members.List.Members.Count / 2;

        bool IsFaster(MemberReplicator member) => now - member.Progress.RespondedAt < electionTimeout * SilenceTimeouts
            && (member.Sender.PromptIndex > node.Log.DurableIndex || member.Sender.WaitsForDisk);
    }
}
