namespace RaftSim.Server;

// What could break, and why it does not:
// 1. Equal states have different running checksums. The sum follows from the log alone, and is replaced whenever the state is. It
//    begins with the cluster time, when every server keeps it in its snapshots. One that has lost it all the same begins at
//    another index, and is not compared.
// 2. Servers never have samples of the same index. While commands come, the times in the log choose the indexes. Otherwise every
//    server ends at the same one. So no entry is needed, and nothing waits for a checksum.
// 3. A verdict hits a server that was mended in the meantime. It counts only if the server still has the sample that it quotes.

/// <summary>Keeps the checksums of a state machine, on the thread that applies commands.</summary>
internal sealed class Checksummer(IStateMachine machine)
{
    private static readonly Duration _periodLength = Duration.Seconds(10);

    private ChecksumReport _report = ChecksumReport.Empty;
    private LogIndex _judged;
    private long _period;
    private (LogIndex Index, MonoTime Since) _quiet;

    // Each poll allows one sample between commands, so that a long log is applied at full speed.
    private bool _maySample;

    public RunningChecksum Running { get; private set; }

    /// <summary>Forgets the samples and the verdict, because the state was replaced.</summary>
    public void Replace(RunningChecksum running) =>
        (Running, _report, _judged, _quiet) = (running, ChecksumReport.Empty, LogIndex.Zero, default);

    /// <summary>Takes a sample if an entry is the first of a period.</summary>
    public void BeforeApply(in AppliedEntry entry)
    {
        long period = entry.Time.UnixNanos / _periodLength.Nanos;
        if (period != _period && _maySample)
        {
            _maySample = false;
            Sample();
        }

        _period = period;
    }

    /// <summary>Adds the answer and the events of an entry.</summary>
    public void AfterApply(in AppliedEntry entry, in ApplyResult result)
    {
        if (entry.Restore is { Verb: RestoreVerb.Commit })
        {
            Replace(RunningChecksum.NotBegun(entry.Index));
        }
        else if (entry.Restore is null)
        {
            Running = entry.ClusterTime == TimeSpan.Zero
                ? RunningChecksum.NotBegun(entry.Index)
                : new(Running.Since > LogIndex.Zero ? Running.Since : entry.Index, entry.Index, Add(Running.Sum, result));
        }
    }

    /// <summary>Accepts the leader's verdict, takes a sample if no commands come, and returns what is known now.</summary>
    public ChecksumReport Poll(ChecksumPoll poll)
    {
        (ChecksumVerdict? verdict, MonoTime now, Duration quiet) = poll;
        if (verdict is not null && verdict.Sample.Index >= _judged && _report.Samples.Contains(verdict.Sample))
        {
            _judged = verdict.Sample.Index;
            _report = _report with { Divergence = verdict.Divergence };
        }

        if (_quiet.Index != Running.Through)
        {
            _quiet = (Running.Through, now);
        }
        else if (now - _quiet.Since >= quiet)
        {
            // The same index is sampled again and again, because a query or a fault may change the state, too.
            _quiet.Since = now;
            Sample();
        }

        _maySample = true;
        return _report;
    }

    private static ulong Add(ulong sum, in ApplyResult result)
    {
        sum = Digest.Of(result.Result.Span, Prng.Hash(sum, result.Index.Value));
        if (result.Events is { } batch)
        {
            foreach (ReadOnlyMemory<byte> published in batch.Events)
            {
                sum = Digest.Of(published.Span, sum);
            }
        }

        return sum;
    }

    private void Sample()
    {
        if (Running.Through == LogIndex.Zero)
        {
            return;
        }

        ChecksumSample sample = new(Running, null, 0);
        string problem = "";
        try
        {
            if (machine.GetStateChecksum() is { } state)
            {
                ulong shape = (machine as SimpleStateMachine)?.StateShape ?? 0;
                sample = new(Running, state, Prng.Hash(shape, unchecked((ulong)machine.CodeVersion)));
            }
        }
        catch (Exception e)
        {
            // Like a query, it changes nothing, so the server can continue.
            problem = $"{e.GetType().Name}: {e.Message}";
        }

        IEnumerable<ChecksumSample> older = _report.Samples.Where(one => one.Index < sample.Index);
        _report = _report with { Samples = [sample, .. older.Take(ChecksumReport.SamplesMax - 1)], Problem = problem };
    }
}
