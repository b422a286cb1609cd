using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// Detects that a node's campaign may have sent a request to a removed member, which DotNext disposes concurrently. A pre-vote
/// then makes the node fail, and a vote leaves it a candidate that never times out.
/// </summary>
internal sealed class CampaignMonitor
{
    private volatile bool _hasLostMember;
    private volatile bool _hasFailedPreVote;
    private volatile bool _mayBeStuckCandidate;

    /// <summary>Whether the server must replace the node.</summary>
    public bool NeedsReplacement => _hasFailedPreVote || _mayBeStuckCandidate;

    /// <summary>Whether an exception may come from a request to a disposed member, or to one of its parts.</summary>
    public static bool MayBeFromDisposedMember(Exception? exception) => exception?.GetBaseException() is ObjectDisposedException;

    /// <summary>Must be called when the leader changes. A leader has ended any campaign.</summary>
    public void RecordLeader(RaftClusterMember? leader)
    {
        if (leader is not null)
        {
            _mayBeStuckCandidate = false;
        }
    }

    /// <summary>
    /// Must be called when DotNext removes a member, which it does before it disposes that member. That includes the local one,
    /// whose removal precedes the disposal of all members when the node stops.
    /// </summary>
    public void RecordRemoval(bool mayBeCandidate)
    {
        _hasLostMember = true;
        if (mayBeCandidate)
        {
            _mayBeStuckCandidate = true;
        }
    }

    /// <summary>Reads a token, which throws if the node has failed. After a failed pre-vote, returns a cancelled one.</summary>
    public CancellationToken ReadToken(RaftCluster node, Func<RaftCluster, CancellationToken> read)
    {
        try
        {
            return read(node);
        }
        catch (Exception e) when (_hasLostMember && MayBeFromDisposedMember(e))
        {
            _hasFailedPreVote = true;
            return new(canceled: true);
        }
    }
}
