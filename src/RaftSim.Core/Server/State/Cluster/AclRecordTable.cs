using System.Text;

namespace RaftSim.Server;

/// <summary>The ACL records: tokens and policies. After the same entry, they are the same on every server.</summary>
internal sealed class AclRecordTable
{
    // Bounds the memory of the change log: each change counts as its name plus this many characters.
    private const int ChangeOverheadChars = 32;

    private readonly SortedDictionary<string, ClusterRecord> _records = new(StringComparer.Ordinal);

    // The names of all records that were written or deleted after _changeLogStart, in that order.
    private readonly List<(LogIndex Index, string Name)> _changeLog = [];
    private LogIndex _changeLogStart;
    private int _changeLogChars;
    private long _bytes;

    /// <summary>The size limits for the records and the change log.</summary>
    public StateLimits Limits { get; set; } = new();

    /// <summary>The index of the entry that last changed any record; 0 for none.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>All records, in the order of their names.</summary>
    public IReadOnlyCollection<ClusterRecord> All => _records.Values;

    /// <summary>Serves a request for records. The work for recent changes does not grow with the number of records.</summary>
    public RecordsReply Read(GetRecordsRequest request)
    {
        // A client may be ahead of this follower, because it has read from the leader.
        bool isUpToDate = Index == request.Known || (request.OnlyChanges && Index < request.Known);
        if (request.Known != LogIndex.Zero && isUpToDate)
        {
            return new(Index, null);
        }

        if (!request.OnlyChanges || request.Known == LogIndex.Zero || request.Known < _changeLogStart)
        {
            return new(Index, [.. All.Where(record => MatchesPrefix(record.Name))]);
        }

        SortedSet<string> names = new(StringComparer.Ordinal);
        for (int i = _changeLog.Count - 1; i >= 0 && _changeLog[i].Index > request.Known; i--)
        {
            names.Add(_changeLog[i].Name);
        }

        return new(Index, [.. names.Where(MatchesPrefix).Where(_records.ContainsKey).Select(name => _records[name])])
        {
            Deleted = [.. names.Where(name => MatchesPrefix(name) && !_records.ContainsKey(name))],
        };

        bool MatchesPrefix(string name) => name.StartsWith(request.Prefix, StringComparison.Ordinal);
    }

    /// <summary>
    /// Applies all writes of a command atomically. If a check-and-set index does not match, or if there would be more than
    /// <see cref="StateLimits.RecordBytes"/>, it writes nothing and returns false.
    /// </summary>
    public bool Apply(WriteRecordsCommand command, LogIndex index)
    {
        long bytes = _bytes;
        foreach (RecordWrite write in command.Writes)
        {
            ClusterRecord? record = _records.GetValueOrDefault(write.Name);
            if (write.Cas is { } cas && cas != (record?.ModifyIndex.Value ?? 0))
            {
                return false;
            }

            bytes += (write.Value is { } value ? SizeOf(write.Name, value) : 0) - SizeOf(record);
        }

        if (bytes > _bytes && bytes > Limits.RecordBytes)
        {
            return false;
        }

        foreach (RecordWrite write in command.Writes)
        {
            Write(write, index);
            RecordChange(write.Name, index);
        }

        Index = index;
        return true;
    }

    /// <summary>Replaces the records with those of a snapshot.</summary>
    public void Restore(IReadOnlyList<ClusterRecord> records, LogIndex index)
    {
        _records.Clear();
        _changeLog.Clear();
        _changeLogStart = index;
        _changeLogChars = 0;
        _bytes = 0;
        foreach (ClusterRecord record in records)
        {
            _records[record.Name] = record with { Value = record.Value.ToArray() };
            _bytes += SizeOf(record);
        }

        Index = index;
    }

    private void RecordChange(string name, LogIndex index)
    {
        _changeLog.Add((index, name));
        _changeLogChars += name.Length + ChangeOverheadChars;
        if (_changeLogChars > Limits.ChangeLogChars)
        {
            int older = (_changeLog.Count + 1) / 2;
            _changeLogStart = _changeLog[older - 1].Index;
            _changeLog.RemoveRange(0, older);
            _changeLogChars = _changeLog.Sum(static change => change.Name.Length + ChangeOverheadChars);
        }
    }

    private void Write(RecordWrite write, LogIndex index)
    {
        ClusterRecord? record = _records.GetValueOrDefault(write.Name);
        _bytes -= SizeOf(record);
        _records.Remove(write.Name);
        if (write.Value is { } value)
        {
            // Copied, because the buffer of the entry is reused.
            record = new(write.Name, value.ToArray(), record?.CreateIndex ?? index, index);
            _records.Add(write.Name, record);
            _bytes += SizeOf(record);
        }
    }

    private static int SizeOf(ClusterRecord? record) => record is null ? 0 : SizeOf(record.Name, record.Value);

    private static int SizeOf(string name, ReadOnlyMemory<byte> value) => Encoding.UTF8.GetByteCount(name) + value.Length;
}
