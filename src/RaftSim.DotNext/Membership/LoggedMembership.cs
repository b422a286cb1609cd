using System.Buffers;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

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
/// updated under the lock of the log's tail, so they do not lag like the configuration that the server has received.
/// </summary>
/// <param name="log">The log.</param>
internal sealed class LoggedMembership(WriteAheadLog log)
{
    private volatile MembershipEntry[] _entries = [];

    /// <summary>
    /// The index of the last entry that a later one proves to be committed; 0 for none. A leader appends one only when the
    /// previous one is committed. That holds even if the message with the commit index was cut off, or a crash has lost it.
    /// </summary>
    /// <remarks>Leaders without support for non-voters could append a configuration concurrently with a list.</remarks>
    public long ProvenCommit =>
        ProvenCommitOf(Array.FindAll(_entries, static entry => entry.Configuration is not { HasNonVoters: false }));

    /// <summary>Whether an entry is a member list or a configuration.</summary>
    /// <typeparam name="TEntry">The type of the entry.</typeparam>
    public static bool Includes<TEntry>(TEntry entry)
        where TEntry : IRaftLogEntry =>
        entry.IsConfiguration || entry.CommandId == (int)EntryKind.Configuration;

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

    /// <summary>Returns the entry at an index; <see langword="null"/> if there is none.</summary>
    public MembershipEntry? At(long index) => Array.Find(_entries, entry => entry.Index == index);

    /// <summary>
    /// Whether the log has a stored list, and no other server has the name there. A list that arrives before its entry, with an
    /// advertisement or a snapshot, has names that this server cannot resolve: releases up to 0.5.0 reused them.
    /// </summary>
    public bool Confirms((MemberList List, long Version) stored, string name, DiskId disk)
    {
        MembershipEntry[] entries = _entries;
        long commit = Math.Max(MemberFile.Initial, log.LastCommittedEntryIndex);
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

    /// <summary>Reads the entries after a committed index again.</summary>
    public async ValueTask ReadAfterAsync(long committed)
    {
        List<MembershipEntry> entries = [.. _entries.Where(entry => entry.Index <= committed)];
        using (WriteAheadLog.LogEntryReader tail = await log.ReadAsync(committed, log.LastEntryIndex).ConfigureAwait(false))
        {
            // The terms alone do not show a recovery: if it is interrupted after it has stored its term, ordinary leaders
            // continue from there. They begin with a no-op.
            long leaderTerm = 0;
            foreach (DotNextEntry entry in tail)
            {
                if (entry.IsSnapshot || entry.Index == committed)
                {
                    leaderTerm = entry.Term;
                }
                else if (Includes(entry))
                {
                    entries.Add(Decode(entry, MemberAdvertisement.SpansRecovery(leaderTerm, entry.Term)));
                }
                else if (entry.CommandId is not null)
                {
                    leaderTerm = entry.Term;
                }
            }
        }

        long first = LastConfiguration(entries, log.LastCommittedEntryIndex)?.Index ?? 0;
        _entries = [.. entries.Where(entry => entry.Index >= first)];
    }

    /// <summary>Drops the entries that an installed snapshot has replaced.</summary>
    public void DropThrough(long index) => _entries = Array.FindAll(_entries, entry => entry.Index > index);

    private static MembershipEntry? LastConfiguration(IReadOnlyList<MembershipEntry> entries, long through) =>
        entries.LastOrDefault(entry => entry.Configuration is not null && entry.Index <= through);

    private static MembershipEntry Decode(in DotNextEntry entry, bool isRecovered)
    {
        byte[] bytes = entry.TryGetPayload(out ReadOnlySequence<byte> payload) ? payload.ToArray() : [];
        return entry.IsConfiguration
            ? new(entry.Index, isRecovered) { Members = MemberList.TryDecode(bytes) }
            : new(entry.Index, isRecovered) { Configuration = NamedConfiguration.TryDecode(bytes) };
    }
}
