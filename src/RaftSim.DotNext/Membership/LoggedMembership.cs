namespace RaftSim.DotNext;

/// <summary>A member list or a configuration in a log.</summary>
/// <param name="Index">Its index.</param>
/// <param name="IsRecovered">Whether an offline recovery has written it, and not a leader.</param>
internal sealed record MembershipEntry(long Index, bool IsRecovered)
{
    /// <summary>The member list, if it is one.</summary>
    public MemberList? Members { get; init; }

    /// <summary>The configuration, if it is one.</summary>
    public NamedConfiguration? Configuration { get; init; }
}

/// <summary>
/// The member lists and configurations in a log, from the last committed configuration on. Any thread may read them. They are
/// updated under the lock of the log, so they do not lag like the configuration that the server has received.
/// </summary>
/// <param name="snapshot">The position after which entries are appended.</param>
internal sealed class LoggedMembership(LogPosition snapshot)
{
    private volatile MembershipEntry[] _entries = [];
    private long _commit = (long)snapshot.Index.Value;

    // The term of the last no-op or command. The terms alone do not show a recovery: if it is interrupted after it has stored its
    // term, ordinary leaders continue from there. They begin with a no-op.
    private long _leaderTerm = (long)snapshot.Term.Value;

    /// <summary>
    /// The index of the last entry that a later one proves to be committed; 0 for none. A leader appends one only when the
    /// previous one is committed. That holds even if the message with the commit index was cut off, or a crash has lost it.
    /// Without it: <c>LostWriteTests.A_candidate_uses_old_members_after_missed_commits</c>.
    /// </summary>
    /// <remarks>Leaders without support for non-voters could append a configuration concurrently with a list.</remarks>
    public long ProvenCommit =>
        ProvenCommitOf(Array.FindAll(_entries, static entry => entry.Configuration is not { SupportsNonVoters: false }));

    /// <summary>The last configuration, committed or not; <see langword="null"/> if the log has none.</summary>
    public NamedConfiguration? Latest => LastConfiguration(_entries, long.MaxValue)?.Configuration;

    /// <summary>Returns <see cref="ProvenCommit"/> for these entries, which are in the order of their log.</summary>
    public static long ProvenCommitOf(IReadOnlyList<MembershipEntry> entries)
    {
        for (int next = entries.Count - 1; next > 0; next--)
        {
            // An offline recovery appends its entries whether or not the previous ones are committed.
            if (!entries[next].IsRecovered)
            {
                return entries[next - 1].Index;
            }
        }

        return 0;
    }

    /// <summary>Returns the last configuration if a recovery has written it after an index; otherwise null.</summary>
    public NamedConfiguration? RecoveredAfter(LogIndex index) =>
        LastConfiguration(_entries, long.MaxValue) is { IsRecovered: true } last && last.Index > (long)index.Value
            ? last.Configuration
            : null;

    /// <summary>Returns the entry at an index; <see langword="null"/> if there is none.</summary>
    public MembershipEntry? At(long index) => Array.Find(_entries, entry => entry.Index == index);

    /// <summary>
    /// Whether an entry differs only by its term from one that a recovery has written here. That happens if equal logs were each
    /// recovered with the same survivors.
    /// </summary>
    public bool RepeatsRecovery(in LogEntry entry)
    {
        // A recovery's configuration follows its member list, which is not kept here once both are committed.
        bool isList = EntryKinds.IsMemberList(entry);
        if (At((long)entry.Index.Value + (isList ? 1 : 0)) is not { IsRecovered: true, Configuration: { } own })
        {
            return false;
        }

        return isList
            ? MemberList.TryDecode(entry.Payload)?.HasExactly(own.Names) == true
            : own.Payload.Span.SequenceEqual(entry.Payload.Span);
    }

    /// <summary>
    /// Whether the log has a stored list, and no other server has the name there. A list that arrives before its entry, with an
    /// advertisement or a snapshot, has names that this server cannot resolve: releases up to 0.5.0 reused them.
    /// </summary>
    public bool Confirms((MemberList List, long Version) stored, string name, DiskId disk)
    {
        MembershipEntry[] entries = _entries;
        long commit = Math.Max(MemberStore.Initial, Volatile.Read(ref _commit));
        if (stored.Version > commit && !Array.Exists(entries, IsStoredList))
        {
            return false;
        }

        // Without a configuration in the log, that of the snapshot or the initial one applies, which the server has.
        MembershipEntry? naming = LastConfiguration(entries, Math.Max(commit, stored.Version));
        DiskId named = naming?.Configuration?.Find(name).Disk ?? default;
        return named.IsNone || named == disk;

        bool IsStoredList(MembershipEntry entry) =>
            entry.Index == stored.Version && entry.Members is { } logged && logged.HasExactly(stored.List.Names);
    }

    /// <summary>Records the next entry of the log. Commands may be left out.</summary>
    public void Append(in LogEntry entry)
    {
        long index = (long)entry.Index.Value;
        long term = (long)entry.Term.Value;
        bool isRecovered = MemberAdvertisement.SpansRecovery(_leaderTerm, term);
        if (entry.Kind == EntryKind.Configuration)
        {
            _entries = [.. _entries, new(index, isRecovered) { Configuration = NamedConfiguration.TryDecode(entry.Payload) }];
        }
        else if (EntryKinds.IsMemberList(entry))
        {
            _entries = [.. _entries, new(index, isRecovered) { Members = MemberList.TryDecode(entry.Payload) }];
        }
        else if (!EntryKinds.IsInternal(entry))
        {
            _leaderTerm = term;
        }
    }

    /// <summary>Advances the commit index. Returns the last member list that this commits, if any.</summary>
    public MembershipEntry? Commit(long index)
    {
        long before = Interlocked.Exchange(ref _commit, index);
        if (_entries is not [.., var last] || last.Index <= before)
        {
            return null;
        }

        MembershipEntry? list = _entries.LastOrDefault(entry => entry.Members is not null && entry.Index <= index);
        long first = LastConfiguration(_entries, index)?.Index ?? 0;
        _entries = Array.FindAll(_entries, entry => entry.Index >= first);
        return list?.Index > before ? list : null;
    }

    /// <summary>Drops the entries after the new end of the log.</summary>
    public void TruncateAfter(LogPosition last)
    {
        _entries = Array.FindAll(_entries, entry => entry.Index <= (long)last.Index.Value);
        _leaderTerm = Math.Min(_leaderTerm, (long)last.Term.Value);
    }

    /// <summary>Drops all entries, because a snapshot has replaced them.</summary>
    public void Restart(LogPosition start)
    {
        _entries = [];
        _leaderTerm = (long)start.Term.Value;
        Volatile.Write(ref _commit, (long)start.Index.Value);
    }

    private static MembershipEntry? LastConfiguration(MembershipEntry[] entries, long through) =>
        Array.FindLast(entries, entry => entry.Configuration is not null && entry.Index <= through);
}
