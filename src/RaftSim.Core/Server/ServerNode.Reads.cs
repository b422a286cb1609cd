using RaftSim.Raft;

namespace RaftSim.Server;

// Makes reads linearizable: an answer was current at some moment between the request and the answer (dissertation §6.4).
public sealed partial class ServerNode
{
    // Leaves room in the message for everything around the answer. A larger message is not sent, and the query would be repeated.
    private const int ForwardedAnswerMax = Limits.MessageBytesMax - (64 << 10);

    private readonly SortedDictionary<ulong, PendingRequest> _reads = [];
    private readonly SortedDictionary<ulong, PendingRequest> _queries = [];
    private readonly List<ulong> _confirmedReads = [];

    // Starts a read on the leader. A majority has to confirm it.
    private void Read(PendingRequest pending, MonoTime now)
    {
        ulong number = _identities.NextNumber();
        if (_self.Raft.RequestRead(number, now) == ProposeResult.Accepted)
        {
            _callers.Pending.MarkUnderWay(pending, PendingStage.Reading);
            _reads.Add(number, pending);
        }
        else
        {
            // The read waits for an entry of this term, or for another leader.
            pending.Obstacle = null;
        }
    }

    private void AnswerReads()
    {
        foreach (ulong number in _confirmedReads)
        {
            if (!_reads.Remove(number, out PendingRequest? pending) || pending.Stage != PendingStage.Reading)
            {
                continue;
            }

            AnswerNow(pending);
        }

        _confirmedReads.Clear();
    }

    // A read has changed nothing, so it can go to the next leader when leadership is lost.
    private void AbandonReads()
    {
        foreach (PendingRequest pending in _reads.Values)
        {
            if (pending.Stage == PendingStage.Reading)
            {
                _callers.Pending.MarkWaiting(pending);
            }
        }

        _reads.Clear();
        _confirmedReads.Clear();
    }

    // Answers from this server's current state: after a confirmed read, or for a caller that accepts stale data.
    private void AnswerNow(PendingRequest pending)
    {
        if (pending.Request is QueryRequest query)
        {
            Query(pending, query.Query);
        }
        else if (pending.Request is SaveSnapshotRequest save)
        {
            _snapshots.Copies.Save(pending, save);
        }
        else
        {
            _callers.Complete(pending, AnswerLocally(pending.Request));
        }
    }

    // Queues the query after everything that was passed to the state machine so far, so that it finds all of that applied.
    private void Query(PendingRequest pending, ReadOnlyMemory<byte> question)
    {
        if (_queries.Count >= Limits.PendingRequestsMax)
        {
            // Their callers may have given up, but the state machine still has to answer them all.
            string text = $"{_queries.Count} queries wait for the state machine already";
            _callers.Complete(pending, new ErrorReply(ServerErrorKind.Busy, text));
            return;
        }

        ulong number = _identities.NextNumber();
        _callers.Pending.MarkUnderWay(pending, PendingStage.Querying);
        _queries.Add(number, pending);
        pending.Index = _applier.Submitted;
        _apply.Query(number, question);
    }

    private void TakeQueried(ulong number, QueryResult result)
    {
        if (_queries.Remove(number, out PendingRequest? pending) && pending.Stage == PendingStage.Querying)
        {
            _callers.Complete(pending, (result.Result, pending.ForwardedBy) switch
            {
                (null, _) => new ErrorReply(ServerErrorKind.Refused, result.Error),
                ({ Length: > ForwardedAnswerMax } answer, not null) => new ErrorReply(
                    ServerErrorKind.Refused,
                    $"an answer of {answer.Length} bytes: a server that does not lead can pass on at most {ForwardedAnswerMax}"),
                ({ } answer, _) => new QueryReply(pending.Index, answer),
            });
        }
    }
}
