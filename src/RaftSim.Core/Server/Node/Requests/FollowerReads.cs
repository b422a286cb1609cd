using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Lets a follower serve linearizable queries from its own state machine (dissertation §6.4). It requests a read index from the
/// leader, and runs the queries once its state has reached that index. They stay in the forwarded stage until the index arrives,
/// so <see cref="RequestRouter"/> retries them and times them out like any other read.
/// </summary>
internal sealed class FollowerReads(
    ThisServer self, IdGenerator identities, ServerOutbox outbox, PendingRequests requests, Applier applier, Queries queries)
{
    private static readonly ReadIndexRequest _request = new();

    // Queries are batched while a read index request is in flight, but only this long: the leader may be far away, or the message
    // lost.
    private static readonly Duration _batchDelayMax = Duration.Milliseconds(10);

    private CommandId _latestRequest;
    private MonoTime _batchUntil;
    private bool _isRequestDue;

    // The lowest index that a query waits for.
    private LogIndex? _awaitedIndex;

    /// <summary>When <see cref="Advance"/> is due.</summary>
    public MonoTime NextDeadline => _isRequestDue ? _batchUntil : MonoTime.Never;

    /// <summary>Accepts a query on a follower that knows its leader. Returns false for other requests.</summary>
    public bool TryBegin(PendingRequest pending, MonoTime now)
    {
        if (pending.Request is not QueryRequest)
        {
            return false;
        }

        requests.MarkForwarded(pending, self.Raft.Leader, self.Raft.Term, now);
        _isRequestDue = true;
        return true;
    }

    /// <summary>
    /// Returns the queries that share a reply from the leader; <see langword="null"/> if the reply is for another request. An
    /// error is used only if it is for the latest request, because that one also covers the queries of all earlier ones.
    /// </summary>
    public List<PendingRequest>? MatchReply(ForwardedReply message)
    {
        if (message.Command == _latestRequest)
        {
            _batchUntil = default;
        }
        else if (message.Reply is not ReadIndexReply)
        {
            return null;
        }

        return QueriesBefore(message.Command);
    }

    /// <summary>Parks a query until this server has reached the read index that the leader of a term has issued.</summary>
    public void Await(PendingRequest pending, LogIndex index, Term term)
    {
        requests.MarkInProgress(pending, PendingStage.CatchingUp);
        pending.Index = index;
        pending.Term = term;
        RecordAwaited(index);
    }

    /// <summary>
    /// Dispatches the queries whose read index this server has reached, and requests a read index for the new ones.
    /// </summary>
    public void Advance(MonoTime now)
    {
        if (_awaitedIndex <= applier.Submitted)
        {
            DispatchReady();
        }

        if (now >= NextDeadline)
        {
            _isRequestDue = false;
            RequestIndex(now);
        }
    }

    private void DispatchReady()
    {
        _awaitedIndex = null;
        Term? committedTerm = self.Raft.CommitPosition?.Term;
        foreach (PendingRequest pending in requests.Of(PendingStage.CatchingUp))
        {
            // The entry at a read index has the leader's term. With an earlier one, it is an entry that a recovery has replaced.
            bool isReplaced = committedTerm < pending.Term;
            if (pending.Index <= applier.Submitted && !isReplaced)
            {
                queries.Begin(pending, (QueryRequest)pending.Request);
            }
            else
            {
                RecordAwaited(pending.Index);
            }
        }
    }

    private void RequestIndex(MonoTime now)
    {
        _latestRequest = identities.NextCommand(self.Id);
        ForwardedRequest forwarded = new(_latestRequest, _request) { Term = self.Raft.Term };
        bool followsLeader = self.Raft is { Role: not RaftRole.Leader, Leader.IsNone: false };
        if (followsLeader && outbox.SendToLeader(self.Raft.Leader, Lane.Bulk, ServerMessage.Of(forwarded)))
        {
            _batchUntil = now + _batchDelayMax;
            return;
        }

        QueriesBefore(_latestRequest).ForEach(requests.MarkWaiting);
    }

    // A read index is valid for the queries that arrived before it was requested, whichever leader issued it. A later query may
    // follow a write that the index does not cover. Queries and read index requests share one counter, so their ids give the
    // order.
    private List<PendingRequest> QueriesBefore(CommandId request) => requests.Of(PendingStage.Forwarded).FindAll(pending =>
        pending.Request is QueryRequest && pending.Command.Incarnation == request.Incarnation
        && pending.Command.Sequence <= request.Sequence);

    private void RecordAwaited(LogIndex index)
    {
        if (_awaitedIndex is null || index <= _awaitedIndex)
        {
            _awaitedIndex = index;
        }
    }
}
