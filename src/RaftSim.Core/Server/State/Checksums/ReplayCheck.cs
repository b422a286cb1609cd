namespace RaftSim.Server;

// Invariant: a server whose replay has changed a stored member serves nothing from that state, and keeps none of it.
//
// Failure modes, and why they cannot occur:
// 1. A client sees the state before the comparison. Results and linearizable reads follow every entry that was committed before
//    the start. Stale reads and watches wait for the compared entry, too.
// 2. A snapshot or an archive makes the changed state permanent. Neither is captured between the first replayed entry and that
//    one, and the server stops at it.
// 3. The record is replaced before it has been compared. Nothing is recorded until then, so the previous build finds it again.
// 4. A half-changed state is recorded. The last entry is forgotten before the state changes, and known again only afterwards.
// 5. A correct server stops. A record counts only for the entry that it was made after, and not if the replay skips a command
//    that the server had completed. An older record is as true as a newer one, and a missing one only leaves the replay
//    unchecked.
// 6. A setting that was left in place accepts the next change, too. Each record has the highest value so far.

/// <summary>
/// Records the checksums of a typed state, and compares them with those that the replay of the log gives after the next start.
/// Used on the thread that applies commands.
/// </summary>
/// <param name="state">The state.</param>
/// <param name="previous">What the server recorded last; <see langword="null"/> for nothing.</param>
/// <param name="accepted">The value of <see cref="CommonServerOptions.AcceptReplay"/>.</param>
/// <param name="store">Keeps a record for the next start.</param>
internal sealed class ReplayCheck(StateDigester state, AppliedState? previous, long accepted, Action<AppliedState> store)
{
    private const int NamedMembersMax = 3;

    private readonly long _highestAccepted = Math.Max(accepted, previous?.Accepted ?? 0);
    private readonly ulong? _previousLayout = previous?.Layout;
    private AppliedState? _expected = previous;
    private LogIndex _recorded;
    private LogIndex _skipped;
    private LogIndex _snapshot;

    // The entry that has last changed the state; null while it changes, and if it is that of a snapshot.
    private AppliedEntry? _last;

    /// <summary>The operator-facing name of <see cref="CommonServerOptions.AcceptReplay"/>.</summary>
    public string Setting { get; init; } = "AcceptReplay";

    /// <summary>Whether the server was reported as diverged when it stopped. Its replay may then repair it.</summary>
    public bool HasDiverged { get; init; }

    /// <summary>Is told which members a replay has changed, if the setting accepts that.</summary>
    public Action<string>? OnAccepted { get; init; }

    /// <summary>The entry after which the replay is compared; 0 for none.</summary>
    public LogIndex Index { get; } = previous?.Index ?? LogIndex.Zero;

    /// <summary>Whether the replay has changed the state, so that the server must stop.</summary>
    public bool HasFailed { get; private set; }

    private bool NeedsRecord => _expected is null && _last?.Index > _recorded;

    // Without a snapshot, only a changed type shows that an overridden Load would have converted the state.
    private bool IsConverted => state.HasConverted ?? (state.HasCustomLoad && _previousLayout is { } was && was != state.Layout);

    /// <summary>Discards the previous record, because the log lacks its entry.</summary>
    public void Cancel() => _expected = null;

    /// <summary>Must be called before an entry is applied.</summary>
    public void BeforeApply(in AppliedEntry entry)
    {
        if (MayChangeState(entry))
        {
            Forget(entry.Index.Previous);
        }
    }

    /// <summary>Must be called before a snapshot that ends at an index replaces the state.</summary>
    public void BeforeSnapshot(LogIndex through)
    {
        _snapshot = through;
        Forget(through);
    }

    /// <summary>Must be called if the state could not be rebuilt after a failed command, so that it is not recorded.</summary>
    public void AfterFailedUndo() => _last = null;

    /// <summary>After an entry: returns why the server must stop; <see langword="null"/> if it need not.</summary>
    public string? AfterApply(in AppliedEntry entry)
    {
        if (!MayChangeState(entry))
        {
            return null;
        }

        _last = entry;
        _skipped = IsSkipped(entry) ? LogIndex.Max(_skipped, entry.Index) : _skipped;
        if (_expected is not { } expected || entry.Index != expected.Index)
        {
            return null;
        }

        StateChecksums? replayed = IdentityOf(entry) == expected.Entry ? state.TryGetChecksums() : null;
        if (replayed is not null && !IsExempt(expected)
            && MemberChecksum.FindChanged(expected.Members, replayed.Members).ToArray() is [_, ..] changed)
        {
            string more = changed.Length > NamedMembersMax ? $" and {changed.Length - NamedMembersMax} more" : "";
            string change = $"the replay of the log up to index {entry.Index} has changed "
                + string.Join(", ", changed.Take(NamedMembersMax)) + more;
            HasFailed = accepted <= expected.Accepted;
            if (HasFailed)
            {
                return change + RemedyAt(entry.Time);
            }

            OnAccepted?.Invoke($"{change}, which the setting {Setting} accepts");
        }

        _expected = null;
        Record(replayed);
        return null;
    }

    /// <summary>Records the checksums of the present state, if it has any.</summary>
    public void Record(StateChecksums? checksums)
    {
        if (checksums is not null && NeedsRecord && _last is { } entry)
        {
            _recorded = entry.Index;
            store(new(entry.Index, IdentityOf(entry), state.Layout, _highestAccepted, checksums.Members)
            {
                Skipped = _skipped, ConvertedFrom = IsConverted ? _snapshot : null,
            });
        }
    }

    /// <summary>Records a state of any size, because no command waits any more.</summary>
    public void RecordAtStop() => Record(NeedsRecord ? state.TryGetChecksums() : null);

    private static bool MayChangeState(in AppliedEntry entry) =>
        entry is { RestartsChecksum: false, Restore: null or { Verb: RestoreVerb.Commit } };

    private static ulong IdentityOf(in AppliedEntry entry) => Skip.Of(entry, wakeAt: null).Checksum;

    private static bool IsSkipped(in AppliedEntry entry)
    {
        foreach (Skip skip in entry.Skips ?? [])
        {
            if (skip.Matches(entry))
            {
                return true;
            }
        }

        return false;
    }

    private void Forget(LogIndex passed)
    {
        _last = null;
        _expected = _expected?.Index > passed ? _expected : null;
    }

    // The rollback of a conversion loads the same snapshot without it.
    private bool IsExempt(AppliedState expected) =>
        HasDiverged || _skipped > expected.Skipped || IsConverted || expected.ConvertedFrom == _snapshot;

    // The value grows with the date, like the serial number of a DNS zone. So a server that has joined after the previous value
    // was removed from the settings also names one that is new to the others.
    private string RemedyAt(WallTime time)
    {
        DateTimeOffset day = time.ToDateTimeOffset();
        long value = Math.Max((day.Year * 1_000_000L) + (day.Month * 10_000) + (day.Day * 100) + 1, _highestAccepted + 1);
        return ", because Apply, a default or the initial state has changed, or is not deterministic. The data is intact. To "
            + "keep the earlier values, start the previous build. To accept the new ones, start every server with the setting "
            + FormattableString.Invariant($"{Setting}={value}; for the steps, run raftsim help changed-replay");
    }
}
