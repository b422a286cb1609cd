namespace RaftSim.Server;

/// <summary>
/// Serves snapshot exports (<c>operator snapshot save</c>). Each export is captured between two commands, like any snapshot, and
/// read part by part on the server that serves the request. It does not affect the log.
/// </summary>
internal sealed class StateCopies(
    ThisServer self, IdGenerator identities, ClientRequests callers, Applier applier, IApplyStage apply, Checkpoints checkpoints)
{
    // Beyond this, the least recently used export is evicted.
    private const int CopiesMax = 4;

    private readonly List<StateCopy> _copies = [];

    /// <summary>How long an operator's save or restore may be idle before it is aborted.</summary>
    public static Duration IdleTimeout => Duration.Seconds(30);

    /// <summary>When the next idle export expires.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Replies to a request for a part of an export, immediately or once the part has been read.</summary>
    public void Save(PendingRequest pending, SaveSnapshotRequest request)
    {
        if (request.Save == 0)
        {
            Begin(pending);
            return;
        }

        StateCopy? copy = _copies.Find(candidate => candidate.SaveId == request.Save);
        if (copy?.IsNext(request.Part) == true)
        {
            AddReader(copy, pending);
            if (!copy.IsReading)
            {
                ReadNextPart(copy);
            }
        }
        else if (copy?.Latest is { } latest && latest.Part == request.Part)
        {
            // The reply was lost, so it is sent again.
            callers.Complete(pending, latest);
        }
        else
        {
            callers.Complete(pending, new ErrorReply(
                ServerErrorKind.NotFound, $"{self.Options.Name} no longer has the copy of the state that is being saved"));
        }
    }

    /// <summary>Handles the completion of a step in the apply stage, if it belongs to an export.</summary>
    public void HandleStep(ulong number, SnapshotOpResult result)
    {
        if (_copies.Find(copy => copy.Number == number) is { } copy)
        {
            HandleStep(copy, result);
        }
    }

    /// <summary>Drops the exports that have not been read for too long.</summary>
    public void Expire(MonoTime now)
    {
        if (_copies.Count == 0)
        {
            return;
        }

        NextDeadline = MonoTime.Never;
        for (int i = _copies.Count - 1; i >= 0; i--)
        {
            StateCopy copy = _copies[i];
            copy.ExpiresAt = copy.ExpiresAt == MonoTime.Never || copy.HasReaders ? now + IdleTimeout : copy.ExpiresAt;
            if (now >= copy.ExpiresAt)
            {
                Drop(copy, "the copy of the state was not read for too long");
            }
            else
            {
                NextDeadline = MonoTime.Min(NextDeadline, copy.ExpiresAt);
            }
        }
    }

    // The state machine is captured after all entries submitted so far. The built-in state already includes them.
    private void Begin(PendingRequest pending)
    {
        if (applier.Submitted == LogIndex.Zero)
        {
            callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, $"{self.Options.Name} has no state to save yet"));
            return;
        }

        if (!checkpoints.CanPersist)
        {
            callers.Complete(pending, new ErrorReply(
                ServerErrorKind.Refused, "a state on disk cannot be saved during a restore"));
            return;
        }

        checkpoints.Persist();
        if (_copies.Count == CopiesMax)
        {
            Drop(_copies[0]);
        }

        SnapshotHandle handle = self.Raft.DescribeSnapshot(applier.Submitted);
        StateCopy copy = new(identities.NewCopyId(), identities.NextNumber(), handle.Last, applier.CapturePrefix(handle));
        _copies.Add(copy);
        AddReader(copy, pending);
        apply.Submit(new SnapshotOp(copy.Number, SnapshotOpKind.CaptureCopy, applier.Submitted));
    }

    private void AddReader(StateCopy copy, PendingRequest pending)
    {
        callers.Pending.MarkInProgress(pending, PendingStage.Querying);
        copy.AddReader(pending);

        // Keeps the list in least-recently-used order.
        _copies.Remove(copy);
        _copies.Add(copy);
        copy.ExpiresAt = MonoTime.Never;
    }

    private void ReadNextPart(StateCopy copy) => apply.Submit(
        new SnapshotOp(copy.Number, SnapshotOpKind.Read, Buffer: copy.BeginPart(self.Options.StateLimits.SavedPartBytes)));

    private void HandleStep(StateCopy copy, SnapshotOpResult result)
    {
        if (result.Error.Length > 0)
        {
            Drop(copy, $"the state of {self.Options.Name} cannot be saved: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.CaptureCopy)
        {
            copy.StateMachine = result.Name;
            ReadNextPart(copy);
        }
        else
        {
            // The export is retained in case the reply is lost.
            SavedPartReply part = copy.EndPart(result.Length);
            if (part.IsLast)
            {
                apply.Submit(new SnapshotOp(copy.Number, SnapshotOpKind.Release));
            }

            ReplyToReaders(copy, part);
        }
    }

    private void ReplyToReaders(StateCopy copy, ServerReply reply)
    {
        copy.ExpiresAt = MonoTime.Never;
        foreach (PendingRequest pending in copy.TakeReaders())
        {
            if (pending.Stage == PendingStage.Querying)
            {
                callers.Complete(pending, reply);
            }
        }
    }

    private void Drop(StateCopy copy, string reason = "too many copies of the state are being saved")
    {
        _copies.Remove(copy);
        apply.Submit(new SnapshotOp(copy.Number, SnapshotOpKind.Release));
        ReplyToReaders(copy, new ErrorReply(ServerErrorKind.Refused, reason));
    }
}
