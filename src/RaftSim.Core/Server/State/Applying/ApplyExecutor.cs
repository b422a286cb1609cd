namespace RaftSim.Server;

/// <summary>
/// Executes the jobs of an apply stage, one at a time, in production and in the simulator. When a command fails, it holds that
/// command and all later work until the state is rebuilt and a <see cref="ResumeJob"/> arrives. So nothing sees a half-changed
/// state, each job is submitted once, and each result is reported once.
/// </summary>
/// <param name="runner">Calls the state machine.</param>
/// <param name="host">The apply stage, which chooses the time and the thread.</param>
internal sealed class ApplyExecutor(StateMachineRunner runner, IApplyHost host)
{
    private readonly CommandUndo _undo = new(runner);

    // The failed command and the jobs after it. Null while no command has failed.
    private List<ApplyJob>? _held;

    /// <summary>Executes or holds a job. Throws <see cref="InvariantException"/> if the server must stop.</summary>
    public void Execute(ApplyJob job)
    {
        if (_held is not null && job.IsInLogOrder)
        {
            _held.Add(job);
            return;
        }

        host.BeginJob(job);
        switch (job)
        {
            case EntriesJob entries:
                Apply(entries);
                break;
            case QueryJob query:
                Query(query);
                break;
            case ChecksumJob { Poll: var poll }:
                host.ReportChecksums(runner.Machine.Checksums.Poll(poll));
                break;
            case SnapshotJob { Op: var op }:
                host.CarryOut(op);
                _undo.Record(op);
                break;
            case ReplayJob replay:
                host.ReportReplayed(_undo.Replay(replay));
                break;
            case ResumeJob { Skips: var skips }:
                Resume(skips);
                break;
        }
    }

    private static QueryResult? ResultIfAbandoned(QueryRequest request) =>
        request.IsAbandoned?.Invoke() == true ? new(null, AbandonableResult.Error) : null;

    private void Apply(EntriesJob job)
    {
        ReadOnlySpan<AppliedEntry> entries = job.Entries.Span;
        var results = new ApplyResult[entries.Length];
        for (int i = 0; i < entries.Length; i++)
        {
            if (host.IsStopping)
            {
                return;
            }

            ref readonly AppliedEntry entry = ref entries[i];
            host.BeginEntry(entry);
            _undo.BeforeApply();
            try
            {
                results[i] = runner.Apply(entry);
            }
            catch (InvariantException thrown) when (thrown.InnerException is { } cause)
            {
                // Not in the filter, which would run before the finally blocks of the state machine.
                if (TryBeginUndo(entry, cause) is not { } failure)
                {
                    throw;
                }

                _held = [job with { Entries = job.Entries[i..] }];
                host.ReportApplied(entry.Index.Previous, results[..i]);
                host.ReportFailed(failure);
                return;
            }

            host.EndEntry(entry, results[i]);
            if (entry.Restore is { Verb: < RestoreVerb.Commit } step && results[i].Outcome == ApplyOutcome.Applied
                && host.FindMemoryShortage(step, entry.Term) is { } shortage)
            {
                results[i] = runner.RejectRestore(entry.Index, shortage);
            }
        }

        host.ReportApplied(job.Through, results);
    }

    // Returns null if the exception is of a kind that stops the server.
    private ApplyFailure? TryBeginUndo(in AppliedEntry entry, Exception cause)
    {
        ApplyFailure? failure = runner.DescribeIfAlone(entry, cause);
        host.FailEntry(entry, cause, isUndone: failure is not null && _undo.Obstacle is null);
        if (failure is null)
        {
            return null;
        }

        return _undo.Obstacle is { } obstacle
            ? throw new InvariantException(failure.Describe(obstacle), cause)
            : _undo.Begin(failure);
    }

    // If another command fails, Execute holds the rest again.
    private void Resume(Skip[] skips)
    {
        List<ApplyJob> held = _held ?? throw new InvariantException("no work is held");
        _held = null;
        foreach (ApplyJob job in held.TakeWhile(_ => !host.IsStopping))
        {
            Execute(job is EntriesJob batch ? batch with { Entries = Skip.Tag(batch.Entries, skips) } : job);
        }
    }

    private void Query(QueryJob job)
    {
        Func<QueryResult>? continuation = null;
        QueryResult? result =
            ResultIfAbandoned(job.Request) ?? runner.BeginQuery(job.Request.Query, out continuation, job.Request.IsAbandoned);
        if (result is null)
        {
            FinishConcurrently(job, continuation!);
        }
        else
        {
            host.ReportQueried(job, result);
        }
    }

    // A separate method, so that no other query allocates its closure.
    private void FinishConcurrently(QueryJob job, Func<QueryResult> continuation) => host.FinishConcurrently(
        job, () => (runner.Machine.Inner.CanAbandonQueries ? ResultIfAbandoned(job.Request) : null) ?? continuation());
}
