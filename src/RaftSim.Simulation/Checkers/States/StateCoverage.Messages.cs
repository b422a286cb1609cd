using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.States;

// Message states: stale, misdirected or redundant messages.
internal sealed partial class StateCoverage
{
    private const int ManyEntries = 64;
    private const ulong ManyChunks = 16;

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        switch (envelope.Message.Body)
        {
            case null when envelope.Message.Raft is { Kind: RaftMessageKind.VoteReply, Reject: false } vote:
                _nodes[server].VoteSentTerm = vote.Term;
                break;
            case SnapshotRequest request:
                OnChunkRequest(_nodes[server], envelope.To, request);
                break;
            case SnapshotChunk chunk:
                Mark(SimState.SnapshotReplaced, chunk.Bytes.IsEmpty);
                Mark(SimState.SnapshotOfMany, chunk.Chunks >= ManyChunks);
                break;
        }
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        TrackedNode node = _nodes[server];
        if (!node.IsUp)
        {
            return;
        }

        if (!envelope.ToDisk.IsNone && envelope.ToDisk != node.Disk)
        {
            Mark(SimState.ForFormerSelf);
            return;
        }

        switch (envelope.Message.Kind)
        {
            case ServerMessageKind.Raft:
                Received(node, envelope.Message.Raft);
                break;
            case ServerMessageKind.Forward:
                Mark(SimState.ForwardedToFormerLeader, node.Role != RaftRole.Leader);
                break;
            case ServerMessageKind.SnapshotRequest:
                Mark(SimState.SnapshotAskedOfFollower, node.Role != RaftRole.Leader);
                break;
        }
    }

    private void Received(TrackedNode node, in RaftMessage message)
    {
        switch (message.Kind)
        {
            case RaftMessageKind.Append:
                OnAppend(node, message);
                break;
            case RaftMessageKind.AppendReply:
                OnAppendReply(node, message);
                break;
            case RaftMessageKind.Heartbeat:
                Mark(SimState.HeartbeatOfPastTerm, message.Term < node.Term);
                break;
            case RaftMessageKind.HeartbeatReply:
                node.LastAckAt = now();
                break;
            case RaftMessageKind.PreVote or RaftMessageKind.Vote:
                OnVoteRequest(node, message);
                break;
            case RaftMessageKind.PreVoteReply:
                Mark(SimState.PreVoteRefused, message.Reject && node.Role == RaftRole.PreCandidate);
                break;
            case RaftMessageKind.VoteReply:
                Mark(SimState.VoteTooLate, !message.Reject && message.Term < node.Term);
                break;
            case RaftMessageKind.TimeoutNow:
                Mark(SimState.CallToCampaignTooLate, message.Term < node.Term || node.Role != RaftRole.Follower);
                break;
            case RaftMessageKind.Snapshot:
                bool isCommitted = message.Index <= node.Commit;
                Mark(SimState.SnapshotOfferTooLate, isCommitted);
                Mark(SimState.SnapshotOfferNeedless, !isCommitted && message.Index <= node.LastIndex
                    && node.Log.TermAt(message.Index) == message.LogTerm);
                break;
        }
    }

    private void OnAppend(TrackedNode node, in RaftMessage message)
    {
        if (message.Term < node.Term)
        {
            Mark(SimState.AppendOfPastTerm);
            return;
        }

        ulong count = (ulong)message.Entries.Length;
        ulong last = message.Index.Value + count;
        Mark(SimState.AppendKnown, count > 0 && last <= node.Commit.Value);
        Mark(SimState.AppendIntoSnapshot, message.Index < node.LogStart && last > node.LogStart.Value);
        Mark(SimState.AppendFarAhead, message.Index.Value >= node.LastIndex.Value + ManyThreshold);
        Mark(SimState.AppendOfMany, count >= ManyEntries);
    }

    private void OnAppendReply(TrackedNode node, in RaftMessage message)
    {
        if (node.Role != RaftRole.Leader)
        {
            Mark(SimState.AnswerToFormerLeader);
        }
        else if (message.Reject && message.Term == node.Term)
        {
            Mark(SimState.AppendRefusedByMany, message.Hint.Value + SomeThreshold < message.Index.Value);
        }
    }

    private void OnVoteRequest(TrackedNode node, in RaftMessage message)
    {
        bool isPreVote = message.Kind == RaftMessageKind.PreVote;
        bool isBehind = message.LogTerm < node.LastTerm || (message.LogTerm == node.LastTerm && message.Index < node.LastIndex);
        if (isBehind && message.Term >= node.Term)
        {
            Mark(isPreVote ? SimState.PreVoteWithShortLog : SimState.VoteWithShortLog);
        }

        Mark(SimState.PreVoteOfStranger, isPreVote && node.LastIndex > LogIndex.Zero
            && !node.Configuration.Contains(message.From));
        Mark(SimState.VoteAskedOfLeader, node.Role == RaftRole.Leader && message.Term > node.Term);
        if (!isPreVote && message.Term == node.Term)
        {
            bool isSameCandidate = node.Vote == message.From;
            Mark(SimState.VoteAskedTwice, isSameCandidate);
            Mark(SimState.VoteTaken, !isSameCandidate && !node.Vote.IsNone);
        }
    }

    private void OnChunkRequest(TrackedNode node, ServerId from, SnapshotRequest request)
    {
        if (node.FetchIndex == request.Last.Index)
        {
            bool isNewSource = node.FetchedFrom != from;
            Mark(SimState.FetchContinuedElsewhere, isNewSource && request.Chunk > 0);
            Mark(SimState.ChunkAskedAgain, !isNewSource && request.Chunk <= node.LastChunk);
        }

        node.FetchIndex = request.Last.Index;
        node.FetchedFrom = from;
        node.LastChunk = request.Chunk;
    }
}
