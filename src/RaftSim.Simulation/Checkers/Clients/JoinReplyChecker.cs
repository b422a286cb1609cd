using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks join replies against the responses that the server received. An address may count as joined only if a server there
/// accepted, and must count if nothing rejected the join. Without a warning, both servers are in the configuration. The
/// server aborts before the timeout only on a rejection. Source: docs/reference/HTTP_API.md, "Servers that join and leave".
/// </summary>
internal sealed class JoinReplyChecker : IReplyChecker
{
    private readonly List<Join> _joins = [];

    /// <inheritdoc/>
    public string Name => "join-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Incoming(TrackedCall call)
    {
        _joins.RemoveAll(static join => !join.Incoming.IsOpen);
        _joins.Add(new Join(call));
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is not Announcement announcement)
        {
            return;
        }

        foreach (Join join in _joins)
        {
            if (join.Incoming.Server.Number == server && join.Incoming.IsOpen)
            {
                join.Record(envelope, announcement);
            }
        }
    }

    /// <inheritdoc/>
    public string? CheckProduced(TrackedCall call, ServerReply reply)
    {
        HasJudged = true;
        Join join = _joins.Find(one => one.Incoming == call)!;
        (int joined, string error, string warning) = (JoinReply)reply;
        ServerAddress[] requested = [.. ((JoinRequest)call.Request).Addresses.Distinct()];
        int accepted = requested.Count(address => join.Accepted.Exists(peer => peer.Address == address));
        bool mayFail = join.MayBeRejected || requested.Contains(call.Server.Options.Address);
        bool isComplete = joined == requested.Length && warning.Length == 0;
        bool isFailure = !isComplete && joined == 0;
        bool isPartial = !isComplete && joined > 0;
        bool errorFits = isFailure ? error.Length > 0 : error.Length == 0;
        bool warningFits = isPartial ? warning.Length > 0 : warning.Length == 0;
        if (!errorFits || !warningFits)
        {
            return $"its error and its warning do not fit {joined} of {requested.Length} addresses";
        }

        if (joined > accepted || (joined < accepted && !mayFail && !(call.IsExpired && join.HasTwoLogs)))
        {
            return $"it counts {joined} servers, and {accepted} have accepted";
        }

        if (!isComplete)
        {
            bool mayGiveUp = call.IsExpired || (mayFail && joined < requested.Length);
            return mayGiveUp ? null : "there is time left, and nothing rejected it";
        }

        // The last pending address completed at this moment, so the current status applies.
        RaftStatus now = call.Status;
        bool isAdmitted = !now.Leader.IsNone && now.Configuration.Contains(now.Self) && join.Accepted.Exists(IsRequestedMember);
        return isAdmitted || joined == 0 ? null : "the two servers are not in one cluster with a leader";

        bool IsRequestedMember(PeerIdentity peer) => requested.Contains(peer.Address)
            && now.Configuration.TryFind(peer.Id, out ConfiguredServer server) && server.Disk == peer.Disk;
    }

    private sealed class Join(TrackedCall call)
    {
        public TrackedCall Incoming => call;

        public List<PeerIdentity> Accepted { get; } = [];

        /// <summary>Whether any received message may prevent the join. A server that has not started receives none.</summary>
        public bool MayBeRejected { get; private set; } = !call.Server.IsObserved || call.Committed == LogIndex.Zero;

        /// <summary>Whether a server with a log may be the one that joins. At the timeout, it counts only if admitted.</summary>
        public bool HasTwoLogs { get; private set; }

        public void Record(in Envelope envelope, Announcement announcement)
        {
            ServerNode node = call.Server.Node!;
            bool isForeign = !string.Equals(announcement.Region, call.Server.Options.Region, StringComparison.Ordinal)
                || (!announcement.IsEmpty && call.Before.LastIndex > LogIndex.Zero && envelope.Cluster != node.Cluster);
            bool isSelf = node.IsStarted && envelope.From == node.Id;
            bool isResponse = !announcement.AskedAt.IsNone;
            bool accepts = isResponse && !isForeign && !isSelf && announcement.Rejection.Length == 0;
            bool isUnhelpfulResponse = isResponse && (!accepts || announcement.IsEmpty);
            MayBeRejected |= isSelf || isUnhelpfulResponse;
            if (accepts)
            {
                HasTwoLogs |= !announcement.IsEmpty && call.Status.LastIndex > LogIndex.Zero;
                Accepted.Add(new PeerIdentity(announcement.AskedAt, envelope.From, envelope.FromDisk));
            }
        }
    }
}
