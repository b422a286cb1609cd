using System.Text;

namespace RaftSim.Server;

/// <summary>The records of a cluster. After the same entry, every server has the same records.</summary>
internal sealed class RecordTable
{
    private readonly SortedDictionary<string, ClusterRecord> _records = new(StringComparer.Ordinal);
    private long _bytes;

    /// <summary>The index of the entry that last changed any record; 0 for none.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>All records, in the order of their names.</summary>
    public IReadOnlyCollection<ClusterRecord> All => _records.Values;

    /// <summary>Answers a request for records.</summary>
    public RecordsReply Read(GetRecordsRequest request) => new(Index, Index == request.Known && Index != LogIndex.Zero
        ? null
        : [.. All.Where(record => record.Name.StartsWith(request.Prefix, StringComparison.Ordinal))]);

    /// <summary>
    /// Carries out all writes of a command. If a check-and-set index does not match, or if there would be more than
    /// <see cref="Limits.RecordBytesMax"/>, it writes nothing and returns false.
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

        if (bytes > _bytes && bytes > Limits.RecordBytesMax)
        {
            return false;
        }

        foreach (RecordWrite write in command.Writes)
        {
            Write(write, index);
        }

        Index = index;
        return true;
    }

    /// <summary>Replaces the records with those of a snapshot.</summary>
    public void Restore(IReadOnlyList<ClusterRecord> records, LogIndex index)
    {
        _records.Clear();
        _bytes = 0;
        foreach (ClusterRecord record in records)
        {
            _records[record.Name] = record with { Value = record.Value.ToArray() };
            _bytes += SizeOf(record);
        }

        Index = index;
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
