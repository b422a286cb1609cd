namespace RaftSim.Server;

// Failure modes, and why they cannot occur:
// 1. Equal states have different running checksums. The checksum depends only on the log, and is replaced whenever the state is.
//    It starts together with the cluster time, from which point every server keeps it in its snapshots. A server that has lost it
//    anyway restarts it at another index, and is not compared.
// 2. Servers never sample the same index. While commands arrive, the timestamps in the log select the indexes. When idle, every
//    server ends at the same index. So no extra log entry is needed, and nothing waits for a checksum.
// 3. A verdict applies to a server that has since been repaired. It is accepted only if the server still has the sample that it
//    refers to.
// 4. Results that an upgrade has changed on purpose stop a server. The checksum restarts at the entry that changes the common
//    CodeVersion, whatever the server's verdict is. So it still depends only on the log, also in a replay.
// 5. A diverged server serves again without a repair. See ChecksumVerdict.After.
// 6. Results of a build that was rolled back stop a server, because a snapshot has kept them. The checksum names the highest
//    CodeVersion that has computed it, and the leader restarts it (ChecksumRestartRule). After that, it leaves out the results
//    that sessions and idempotency keys have stored.

/// <summary>Keeps the checksums of a state machine, on the thread that applies commands.</summary>
/// <param name="machine">The state machine.</param>
/// <param name="replay">Records each sample for the next start; <see langword="null"/> if the replay is not checked.</param>
internal sealed class Checksummer(IStateMachine machine, ReplayCheck? replay = null)
{
    public static readonly Duration PeriodLength = Duration.Seconds(10);

    private ChecksumReport _report = ChecksumReport.Empty;
    private LogIndex _verdictIndex;
    private long _period;
    private (LogIndex Index, MonoTime Since) _idle;

    // Each poll allows one sample between commands, so that a long log is applied at full speed.
    private bool _canSample;

    // Where the running checksum has begun in this process.
    private bool _isFromSnapshot;
    private bool _hasRestartedFromState;

    public RunningChecksum Running { get; private set; }

    /// <summary>Whether the state is being rebuilt. It is not sampled then, and keeps its samples and its verdict.</summary>
    public bool IsPaused { get; set; }

    /// <summary>Discards the samples and the verdict, because the state was replaced.</summary>
    public void Replace(RunningChecksum running, RestoreReason reason = RestoreReason.Start)
    {
        // The snapshot that a server loads at its start is its own, so it may have diverged, too.
        LogIndex settled = reason == RestoreReason.Start ? _report.SettledThrough : running.Through;
        Running = running;
        _isFromSnapshot = true;
        _hasRestartedFromState = false;
        if (IsPaused)
        {
            return;
        }

        _report = ChecksumReport.Empty with { SettledThrough = settled };
        _verdictIndex = LogIndex.Zero;
        _idle = default;
    }

    /// <summary>Takes a sample if an entry is the first of a period.</summary>
    public void BeforeApply(in AppliedEntry entry)
    {
        long period = entry.Time.UnixNanos / PeriodLength.Nanos;
        if (period != _period && _canSample)
        {
            _canSample = false;
            Sample();
        }

        _period = period;
    }

    /// <summary>Adds an entry's result and events to the running checksum.</summary>
    public void AfterApply(in AppliedEntry entry, in ApplyResult result)
    {
        if (entry.Restore is { Verb: RestoreVerb.Commit })
        {
            Replace(RunningChecksum.NotStarted(entry.Index), RestoreReason.Operator);
        }
        else if (entry.RestartsChecksum)
        {
            Restart(entry);
        }
        else if (entry.Restore is null)
        {
            LogIndex since = Running.Since > LogIndex.Zero ? Running.Since : entry.Index;
            Running = entry.ClusterTime == TimeSpan.Zero
                ? RunningChecksum.NotStarted(entry.Index)
                : Running with
                {
                    Since = since,
                    Through = entry.Index,
                    Sum = Add(Running, result),
                    HighestVersion = Math.Max(Running.HighestVersion, machine.CodeVersion),
                };
        }
    }

    /// <summary>Applies the leader's verdict, takes a sample if the log is idle, and returns the current report.</summary>
    public ChecksumReport Poll(ChecksumPoll poll)
    {
        (ChecksumVerdict? verdict, MonoTime now, Duration idleInterval) = poll;
        if (verdict is not null && verdict.Sample.Index >= _verdictIndex && HasSample(verdict.Sample))
        {
            Accept(verdict.After(_report.Divergence), poll.Applied);
        }

        if (poll.CancelsReplayCheck)
        {
            replay?.Cancel();
        }

        if (_idle.Index != Running.Through)
        {
            _idle = (Running.Through, now);
        }
        else if (now - _idle.Since >= idleInterval)
        {
            // The same index is resampled, because a query or a fault can also change the state.
            _idle.Since = now;
            Sample();
        }

        _canSample = true;
        return _report;
    }

    private static ulong Add(in RunningChecksum running, in ApplyResult result)
    {
        bool isOmitted = running.OmitsRepeats && result.Outcome == ApplyOutcome.Repeated;
        ulong sum = Digest.Of(isOmitted ? [] : result.Result.Span, Prng.Hash(running.Sum, result.Index.Value));
        if (result.Events is { } batch)
        {
            foreach (ReadOnlyMemory<byte> published in batch.Events)
            {
                sum = Digest.Of(published.Span, sum);
            }
        }

        return sum;
    }

    private bool HasSample(ChecksumSample returned) => _report.Samples.Any(sample => sample.IsReturnedAs(returned));

    // A verdict on the current state also covers the later entries that were not for the state machine.
    private void Accept(ChecksumVerdict verdict, LogIndex applied)
    {
        LogIndex index = verdict.Sample.Index;
        _verdictIndex = verdict.Divergence.IsDetected ? LogIndex.Min(index, verdict.Divergence.Index) : index;
        LogIndex covered = index == Running.Through ? LogIndex.Max(index, applied) : index;
        LogIndex settled = LogIndex.Max(_report.SettledThrough, covered);
        _report = _report with { Divergence = verdict.Divergence, SettledThrough = settled };
    }

    // The last sample of the old checksum can end a report, if the upgraded servers' replays have made the results equal. A
    // checksum of format 1 that has not started will start with the next command, as it does on a server of 0.14.0.
    private void Restart(in AppliedEntry entry)
    {
        bool isFirstFormat = entry.ChecksumRestart == ChecksumRestart.InFirstFormat;
        if (isFirstFormat ? Running.Since == LogIndex.Zero : entry.ClusterTime == TimeSpan.Zero)
        {
            return;
        }

        Sample();
        _isFromSnapshot = false;
        _hasRestartedFromState = entry.ChecksumRestart == ChecksumRestart.FromState;
        Running = new(entry.Index, entry.Index, 0)
        {
            OmitsRepeats = !isFirstFormat,
            StartState = _hasRestartedFromState ? ChecksumOfWholeState() : null,
        };
    }

    private TypedChecksum? ChecksumOfWholeState() =>
        machine is SimpleStateMachine { CheckedState: { } state } && state.TryGetChecksums() is { } checksums
            ? new(checksums.Total, Prng.Hash(state.Layout, unchecked((ulong)machine.CodeVersion)))
            : null;

    private ChecksumSample WithState(ChecksumSample sample)
    {
        if (UnorderedChecksum.Of(machine) is not ({ } unordered, var layout, var json))
        {
            return sample;
        }

        ulong version = unchecked((ulong)machine.CodeVersion);
        ulong format = (machine as SimpleStateMachine)?.StateFormat ?? 0;
        sample = sample with { State = unordered, Format = Prng.Hash(format, version) };
        return layout is { } known && OrderedChecksumOf(json) is { } ordered
            ? sample with { Ordered = new(ordered, Prng.Hash(known, version)) }
            : sample;
    }

    // Only the user's own GetStateChecksum must serialize the state again.
    private ulong? OrderedChecksumOf(ReadOnlyMemory<byte> json)
    {
        if (machine is not SimpleStateMachine { CheckedState: { } state })
        {
            return machine.GetStateChecksum();
        }

        StateChecksums checksums = state.ChecksumsOf(json.Span);
        replay?.Record(checksums);
        return checksums.Total;
    }

    private void Sample()
    {
        if (Running.Through == LogIndex.Zero || IsPaused)
        {
            return;
        }

        ChecksumSample sample = new(Running, null, 0);
        string problem = "";
        try
        {
            sample = WithState(sample);
        }
        catch (Exception e)
        {
            // Like a query, computing the checksum is read-only, so the server can continue.
            problem = $"{e.GetType().Name}: {e.Message}";
        }

        sample = sample with
        {
            IsFromSnapshot = _isFromSnapshot,
            CanRestartFromState =
                sample.State is null && !_hasRestartedFromState && machine is SimpleStateMachine { CheckedState: not null },
        };
        IEnumerable<ChecksumSample> older = _report.Samples.Where(one => one.Index < sample.Index);
        _report = _report with { Samples = [sample, .. older.Take(ChecksumReport.SamplesMax - 1)], Error = problem };
    }
}
