namespace RaftSim.Server;

/// <summary>The state machine calls that this server skips, or is about to skip.</summary>
/// <param name="setting">The value of <see cref="CommonServerOptions.SkipCommands"/>.</param>
internal sealed class SkipState(string setting)
{
    /// <summary>The skips of this server's setting that its state machine has not passed, in log order.</summary>
    public List<Skip> Configured { get; } = [.. Skip.Split(setting)!.Distinct().OrderBy(static skip => skip.Index)];

    /// <summary>
    /// The skips that the cluster has committed, as far as this server knows. Its state machine has honored each one that it has
    /// reached. The array is replaced, never mutated.
    /// </summary>
    public Skip[] Agreed { get; set; } = [];

    /// <summary>Automatic skips up to this index may be missing from <see cref="Agreed"/>. A snapshot covers them.</summary>
    public LogIndex Floor { get; set; }

    /// <summary>The undecided skip on which this server's state machine is blocked, if any.</summary>
    public Skip? Awaited { get; set; }

    /// <summary><see cref="Awaited"/>, if it is in this server's setting.</summary>
    public Skip? AwaitedBySetting => Awaited is { } skip && Configured.Contains(skip) ? skip with { Cause = null } : null;

    /// <summary><see cref="Awaited"/>, if this server has durably promised not to complete that command.</summary>
    public Skip? AwaitedByPromise =>
        Awaited is { } skip && Promises.IsDurable && Promises.Skips.IndexOf(skip) is >= 0 and int at ? Promises.Skips[at] : null;

    /// <summary>The exception that Apply has thrown in this process, until the skip of its command is agreed.</summary>
    public ApplyFailure? Failed { get; set; }

    public Promises Promises { get; } = new();

    public MemberHistory Members { get; } = new();

    /// <summary>The agreed skips that an operator has asked for.</summary>
    public IEnumerable<Skip> Manual => Agreed.Where(static skip => !skip.IsAutomatic);

    /// <summary>The part of <see cref="Agreed"/> that is announced.</summary>
    public SkipList Announced => new SkipList(Agreed, Floor).Shorten(new(ulong.MaxValue), SkipList.AnnouncedMax);

    /// <summary>The skips in the log that this server has not reached.</summary>
    public SkipLookahead Lookahead { get; } = new();

    /// <summary>Scans a log that was just opened.</summary>
    public void Scan(RecoveredState recovered)
    {
        Lookahead.Scan(recovered);
        Promises.Recover(recovered);
        foreach (LogEntry entry in recovered.LoadedEntries)
        {
            Members.Append(entry);
        }
    }

    /// <summary>Scans a batch that is appended to the log.</summary>
    public void Scan(in LogBatch batch)
    {
        Members.Truncate(batch);
        foreach (ReadOnlyMemory<LogEntry> slice in batch.Entries.Span)
        {
            foreach (ref readonly LogEntry entry in slice.Span)
            {
                Lookahead.Scan(entry);
                Members.Append(entry);
            }
        }
    }

    /// <summary>Whether so many automatic skips follow a snapshot that another one is due, which lets them be dropped.</summary>
    public bool NeedsSnapshotAfter(LogIndex last)
    {
        int count = 0;
        foreach (Skip skip in Agreed)
        {
            count += skip.IsAutomatic && skip.Index > last ? 1 : 0;
        }

        return count >= SkipList.KeptMax;
    }

    /// <summary>Whether a skip within the log still needs the agreement of all servers.</summary>
    public bool NeedsAgreement(LogIndex lastIndex)
    {
        foreach (Skip skip in Configured)
        {
            if (skip.Index <= lastIndex && !Agreed.Contains(skip))
            {
                return true;
            }
        }

        return Awaited is not null;
    }
}
