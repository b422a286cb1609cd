using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// The configurations in the stored log, from the one that is in force at the last applied entry on. The engines do not tell
/// those between that one and the latest.
/// </summary>
internal sealed class MemberHistory
{
    private readonly List<(LogPosition At, ReadOnlyMemory<byte> Payload)> _entries = [];

    /// <summary>The last configuration, committed or not.</summary>
    public Configuration Latest => DecodeAt(_entries.Count - 1);

    /// <summary>Follows a batch that removes entries.</summary>
    public void Truncate(in LogBatch batch)
    {
        if ((batch.RestartAt?.Index.Next ?? batch.TruncateFrom) is { } first)
        {
            RemoveFrom(first);
        }
    }

    /// <summary>Adds an entry of the log, if it is a configuration.</summary>
    public void Append(in LogEntry entry)
    {
        if (entry.Kind == EntryKind.Configuration)
        {
            _entries.Add((new(entry.Index, entry.Term), entry.Payload));
        }
    }

    /// <summary>Replaces the configurations up to the end of a snapshot with its own.</summary>
    public void Restore(LogIndex last, ReadOnlyMemory<byte> configuration)
    {
        _entries.RemoveAll(entry => entry.At.Index <= last);

        // The term does not matter, because the position is in the snapshot.
        _entries.Insert(0, (new(last, Term.Zero), configuration));
    }

    /// <summary>Discards the configurations that were no longer in force at an index.</summary>
    public void DiscardBefore(LogIndex index) => _entries.RemoveRange(0, Math.Max(0, PositionOf(index)));

    /// <summary>Whether the configuration that is in force at an index has a server.</summary>
    public bool Includes(LogIndex index, ServerId id, DiskId disk) => Includes(DecodeAt(PositionOf(index)), id, disk);

    /// <summary>Returns the last configuration that meets a condition, or else the first one.</summary>
    public Configuration LastWhere(Func<LogPosition, bool> counts) =>
        DecodeAt(Math.Max(0, _entries.FindLastIndex(entry => counts(entry.At))));

    /// <summary>Returns a server that was removed after an index, by an entry that meets a condition; else null.</summary>
    public ServerId? FindRemovedAfter(LogIndex index, Func<LogPosition, bool> counts)
    {
        for (int i = PositionOf(index) + 1; i < _entries.Count && counts(_entries[i].At); i++)
        {
            Configuration next = DecodeAt(i);
            foreach (ConfiguredServer server in DecodeAt(i - 1).Servers)
            {
                if (!Includes(next, server.Id, server.Disk))
                {
                    return server.Id;
                }
            }
        }

        return null;
    }

    private static bool Includes(Configuration configuration, ServerId id, DiskId disk) =>
        configuration.TryFind(id, out ConfiguredServer server) && server.Disk == disk;

    private void RemoveFrom(LogIndex first) => _entries.RemoveAll(entry => entry.At.Index >= first);

    private int PositionOf(LogIndex index) => _entries.FindLastIndex(entry => entry.At.Index <= index);

    private Configuration DecodeAt(int position) => position >= 0 && position < _entries.Count
        ? WireCodec.Configurations.Decode(_entries[position].Payload)
        : Configuration.Empty;
}
