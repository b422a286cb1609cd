using System.Collections.Immutable;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Every version of the cluster's ACL records, as the committed log defines them. Source: the comments of
/// <see cref="WriteRecordsRequest"/>, and docs/guides/OPERATIONS.md for restores.
/// </summary>
internal sealed class AclRecordModel
{
    private const string Tokens = "acl/token/";

    private readonly List<Version> _versions =
        [new(LogIndex.Zero, ImmutableSortedDictionary.Create<string, ClusterRecord>(StringComparer.Ordinal))];

    /// <summary>The index of the last change; 0 for none.</summary>
    public LogIndex LastChange => _versions[^1].Index;

    /// <summary>Returns the version that is current after a committed index.</summary>
    public Version AsOf(LogIndex index)
    {
        int at = _versions.Count - 1;
        while (_versions[at].Index > index)
        {
            at--;
        }

        return _versions[at];
    }

    /// <summary>Applies the writes of the next entry atomically. Returns whether they were applied.</summary>
    public bool TryWrite(IReadOnlyList<RecordWrite> writes, LogIndex index, long bytesMax)
    {
        ImmutableSortedDictionary<string, ClusterRecord> before = _versions[^1].Records;
        ImmutableSortedDictionary<string, ClusterRecord> after = before;
        foreach (RecordWrite write in writes)
        {
            ClusterRecord? old = before.GetValueOrDefault(write.Name);
            if (write.Cas is { } cas && new LogIndex(cas) != (old?.ModifyIndex ?? LogIndex.Zero))
            {
                return false;
            }

            after = write.Value is { } value
                ? after.SetItem(write.Name, new(write.Name, value, old?.CreateIndex ?? index, index))
                : after.Remove(write.Name);
        }

        if (SizeOf(after.Values) > Math.Max(bytesMax, SizeOf(before.Values)))
        {
            return false;
        }

        _versions.Add(new(index, after));
        return true;
    }

    /// <summary>
    /// Adopts the records of a restored state, unless that would allow a second bootstrap. If the commit keeps revocations, only
    /// the tokens that have not changed since the save survive, and the caller's.
    /// </summary>
    public void Restore(IReadOnlyList<ClusterRecord> saved, RestoreStep commit, LogIndex index)
    {
        ImmutableSortedDictionary<string, ClusterRecord> present = _versions[^1].Records;
        ImmutableSortedDictionary<string, ClusterRecord> restored = saved.ToImmutableSortedDictionary(
            static record => record.Name, Rewritten, StringComparer.Ordinal);
        if (commit.KeepsRevocations)
        {
            restored = restored.RemoveRange(saved.Where(IsRevoked).Select(static record => record.Name));
            if (present.GetValueOrDefault(Tokens + commit.Caller) is { } own)
            {
                restored = restored.SetItem(own.Name, Rewritten(own));
            }
        }

        if (restored.ContainsKey(ClusterRecord.FirstToken) || !present.ContainsKey(ClusterRecord.FirstToken))
        {
            _versions.Add(new(index, restored));
        }

        ClusterRecord Rewritten(ClusterRecord record) => new(record.Name, record.Value, index, index);

        bool IsRevoked(ClusterRecord record) => record.Name.StartsWith(Tokens, StringComparison.Ordinal)
            && present.GetValueOrDefault(record.Name)?.Value.Span.SequenceEqual(record.Value.Span) != true;
    }

    /// <summary>Gives the current records a new version, because clients see other indexes for them from here on.</summary>
    public void Renumber(LogIndex index)
    {
        if (LastChange > LogIndex.Zero && LastChange < index)
        {
            _versions.Add(new(index, _versions[^1].Records));
        }
    }

    /// <summary>Returns the bytes that records count towards their limit.</summary>
    public static long SizeOf(IEnumerable<ClusterRecord> records) =>
        records.Sum(static record => (long)Encoding.UTF8.GetByteCount(record.Name) + record.Value.Length);

    /// <summary>Describes the first difference between two lists of records; <see langword="null"/> if they are equal.</summary>
    public static string? Difference(IEnumerable<ClusterRecord> found, IEnumerable<ClusterRecord> expected)
    {
        using IEnumerator<ClusterRecord> others = expected.GetEnumerator();
        foreach (ClusterRecord record in found)
        {
            ClusterRecord? other = others.MoveNext() ? others.Current : null;
            if (other is null || record with { Value = other.Value } != other
                || !record.Value.Span.SequenceEqual(other.Value.Span))
            {
                return $"{Describe(record)} in place of {(other is null ? "nothing" : Describe(other))}";
            }
        }

        return others.MoveNext() ? $"nothing in place of {Describe(others.Current)}" : null;
    }

    private static string Describe(ClusterRecord record) =>
        $"{record.Name} ({record.Value.Length} bytes, created at {record.CreateIndex}, written at {record.ModifyIndex})";

    /// <summary>The records after a change.</summary>
    /// <param name="Index">The index of the change.</param>
    /// <param name="Records">The records by their names.</param>
    internal sealed record Version(LogIndex Index, ImmutableSortedDictionary<string, ClusterRecord> Records)
    {
        /// <summary>Returns the records whose names begin with a prefix, in order.</summary>
        public IEnumerable<ClusterRecord> WithPrefix(string prefix) =>
            Records.Values.Where(record => record.Name.StartsWith(prefix, StringComparison.Ordinal));
    }
}
