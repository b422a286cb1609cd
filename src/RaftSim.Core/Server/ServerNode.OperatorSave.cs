namespace RaftSim.Server;

// Keeps copies of the replicated state for operators to save. Each copy is captured between two commands, like a
// snapshot, and read part by part on the server that was asked. It does not affect the log.
public sealed partial class ServerNode
{
    // A further copy replaces the one that has been unused for longest.
    private const int CopiesMax = 4;

    private static readonly Duration _operatorPatience = Duration.Seconds(30);

    private readonly List<StateCopy> _copies = [];
    private MonoTime _copiesExpireAt = MonoTime.Never;

    private void Save(PendingRequest pending, SaveSnapshotRequest request)
    {
        if (request.Save == 0)
        {
            BeginCopy(pending);
            return;
        }

        StateCopy? copy = _copies.Find(candidate => candidate.Save == request.Save);
        if (copy?.IsNext(request.Part) == true)
        {
            Await(copy, pending);
            if (!copy.IsReading)
            {
                ReadOn(copy);
            }
        }
        else if (copy?.Latest is { } latest && latest.Part == request.Part)
        {
            // The answer was lost, so it is sent again.
            _callers.Complete(pending, latest);
        }
        else
        {
            _callers.Complete(pending, new ErrorReply(
                ServerErrorKind.NotFound, $"{_options.Name} no longer has the copy of the state that is being saved"));
        }
    }

    // The state machine is captured after everything that was passed to it so far. The built-in state includes all of
    // that already.
    private void BeginCopy(PendingRequest pending)
    {
        if (_applier.Submitted == LogIndex.Zero)
        {
            _callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, $"{_options.Name} has no state to save yet"));
            return;
        }

        if (_copies.Count == CopiesMax)
        {
            Drop(_copies[0]);
        }

        SnapshotHandle handle = _self.Raft.DescribeSnapshot(_applier.Submitted);
        StateCopy copy = new(
            _identities.NewCopyName(),
            _identities.NextNumber(),
            handle.Last,
            _applier.CapturePrefix(handle));
        _copies.Add(copy);
        Await(copy, pending);
        _apply.Submit(new SnapshotOp(copy.Number, SnapshotOpKind.CaptureCopy, _applier.Submitted));
    }

    private void Await(StateCopy copy, PendingRequest pending)
    {
        _callers.Pending.MarkUnderWay(pending, PendingStage.Querying);
        copy.Await(pending);

        // The copy that has been unused for longest stays at the front.
        _copies.Remove(copy);
        _copies.Add(copy);
        copy.ExpiresAt = MonoTime.Never;
    }

    private void ReadOn(StateCopy copy) =>
        _apply.Submit(new SnapshotOp(copy.Number, SnapshotOpKind.Read, Buffer: copy.BeginPart()));

    private void TakeStepOfCopy(StateCopy copy, SnapshotOpResult result)
    {
        if (result.Error.Length > 0)
        {
            Drop(copy, $"the state of {_options.Name} cannot be saved: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.CaptureCopy)
        {
            copy.StateMachine = result.Name;
            ReadOn(copy);
        }
        else
        {
            Answer(copy, copy.EndPart(result.Length));
        }
    }

    private void Answer(StateCopy copy, ServerReply reply)
    {
        copy.ExpiresAt = MonoTime.Never;
        foreach (PendingRequest pending in copy.TakeReaders())
        {
            if (pending.Stage == PendingStage.Querying)
            {
                _callers.Complete(pending, reply);
            }
        }
    }

    private void Drop(StateCopy copy, string reason = "too many copies of the state are being saved")
    {
        _copies.Remove(copy);
        _apply.Submit(new SnapshotOp(copy.Number, SnapshotOpKind.Release));
        Answer(copy, new ErrorReply(ServerErrorKind.Refused, reason));
    }

    private void ExpireCopies(MonoTime now)
    {
        _copiesExpireAt = MonoTime.Never;
        for (int i = _copies.Count - 1; i >= 0; i--)
        {
            StateCopy copy = _copies[i];
            copy.ExpiresAt = copy.ExpiresAt == MonoTime.Never || copy.IsAwaited ? now + _operatorPatience : copy.ExpiresAt;
            if (now >= copy.ExpiresAt)
            {
                Drop(copy, "the copy of the state was not read for too long");
            }
            else
            {
                _copiesExpireAt = MonoTime.Min(_copiesExpireAt, copy.ExpiresAt);
            }
        }
    }
}
