namespace RaftSim.Server;

/// <summary>
/// The loop's end of the pipeline: passes jobs to the apply stage in log order, and tags their entries with the agreed skips. An
/// entry with an undecided skip blocks everything after it, as a slow command would.
/// </summary>
internal sealed class ApplyQueue(SkipState state, SkipTracker skips, IApplyStage stage)
{
    private readonly Queue<ApplyJob> _jobs = new();

    // The entries whose results have not come up. While they are held, a peer may still report their skips.
    private readonly Queue<EntriesJob> _unsettled = new();

    // While the executor holds a failed command: the last entry that it holds with it.
    private LogIndex? _heldThrough;
    private bool _isRebuilding;
    private bool _isHalted;

    /// <summary>Whether any work waits, here or behind a failed command in the apply stage.</summary>
    public bool IsBlocked => _jobs.Count > 0 || _heldThrough is not null;

    /// <inheritdoc cref="IApplyStage.Activity"/>
    public ApplyActivity Activity => _isRebuilding ? new(LogIndex.Zero, IsLoading: true) : stage.Activity;

    /// <summary>
    /// Passes a job on, or queues it behind blocked work. Entries always wait until <see cref="Release"/>, so that a later entry
    /// of the same iteration can still skip one.
    /// </summary>
    public void Submit(ApplyJob job)
    {
        if (job is EntriesJob || (IsBlocked && job.IsInLogOrder))
        {
            _jobs.Enqueue(job);
        }
        else
        {
            stage.Submit(job);
        }
    }

    /// <summary>Submits a step of taking or restoring a snapshot.</summary>
    public void Submit(in SnapshotOp op) => Submit(new SnapshotJob(op));

    /// <summary>Passes on all work up to the first entry with an undecided skip.</summary>
    public void Release()
    {
        if (skips.Failure is not null)
        {
            return;
        }

        while (_unsettled.TryPeek(out EntriesJob? oldest) && oldest.Through <= skips.Settled)
        {
            _unsettled.Dequeue();
        }

        skips.AddCommitted();
        state.Awaited = state.Failed?.Skip;
        if (_heldThrough is { } held && !_isRebuilding && MayPass(held))
        {
            Resume(held);
        }

        while (_heldThrough is null && _jobs.TryPeek(out ApplyJob? job) && TryPass(job))
        {
        }

        skips.DropObsolete();
    }

    /// <summary>Records that a command has failed. The executor holds it, and the state is rebuilt.</summary>
    public void BeginRebuild(ApplyFailure failure)
    {
        _heldThrough = skips.Submitted;
        _isRebuilding = true;
        skips.RecordFailure(failure);
    }

    /// <summary>Records that the state is rebuilt. The held work goes on once the skip of the command is agreed.</summary>
    public void EndRebuild() => _isRebuilding = false;

    /// <summary>
    /// Passes no more work, because the server stops. Returns the last entry that this process may have completed;
    /// <see langword="null"/> while the apply stage still works on entries.
    /// </summary>
    public LogIndex? Halt()
    {
        _isHalted = true;
        return _heldThrough is not null || skips.Settled >= skips.Submitted ? skips.Submitted : null;
    }

    private bool MayPass(LogIndex through) => state.Awaited is null && !_isHalted && state.Promises.TryPass(through);

    private void Resume(LogIndex through)
    {
        foreach (EntriesJob batch in _unsettled)
        {
            skips.AddReported(batch.Entries.Span);
        }

        _heldThrough = null;
        stage.Submit(new ResumeJob(state.Agreed));
        skips.RecordSubmitted(through);
    }

    // Passes on the first job, or splits it. Returns false if it must wait.
    private bool TryPass(ApplyJob job)
    {
        if (job is not EntriesJob batch)
        {
            bool mayPass = MayPass(LogIndex.Zero);
            if (mayPass)
            {
                stage.Submit(_jobs.Dequeue());
            }

            return mayPass;
        }

        skips.AddReported(batch.Entries.Span);
        state.Awaited = skips.FirstUndecided(batch.Entries.Span);
        if (!MayPass(batch.Through))
        {
            return state.Awaited is { } awaited && TrySplitBefore(batch, awaited.Index);
        }

        _jobs.Dequeue();
        _unsettled.Enqueue(batch);
        stage.Submit(state.Agreed is [] ? batch : batch with { Entries = Skip.Tag(batch.Entries, state.Agreed) });
        skips.RecordSubmitted(batch.Through);
        return true;
    }

    // The commands before the awaited one must be applied. Otherwise no announcement would show that they stand.
    private bool TrySplitBefore(EntriesJob first, LogIndex awaited)
    {
        ReadOnlyMemory<AppliedEntry> entries = first.Entries;
        int count = 0;
        while (count < entries.Length && entries.Span[count].Index < awaited)
        {
            count++;
        }

        if (count == 0 || count == entries.Length)
        {
            return false;
        }

        EntriesJob before = new(entries[..count], entries.Span[count - 1].Index);
        ApplyJob[] jobs = [before, first with { Entries = entries[count..] }, .. _jobs.Skip(1)];
        _jobs.Clear();
        Array.ForEach(jobs, _jobs.Enqueue);
        return true;
    }
}
