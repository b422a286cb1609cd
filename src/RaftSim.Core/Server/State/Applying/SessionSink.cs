using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Restores sessions and keys, then passes the remaining bytes to the state machine. All are replaced together, on commit.
/// </summary>
/// <param name="table">The sessions to restore; <see langword="null"/> in an operator's restore, which only reads them.</param>
/// <param name="keys">The idempotency keys to replace.</param>
/// <param name="inner">Receives the state machine's part.</param>
/// <param name="committed">Called when the state has been replaced.</param>
internal sealed class SessionSink(SessionTable? table, KeyTable keys, ISnapshotSink inner, Action? committed = null)
    : ISnapshotSink
{
    // Sessions that are only read come from an operator's archive. A session above this size is skipped, so that it needs no
    // memory.
    private const int CheckedBytesMax = 4 << 20;

    private readonly List<StoredSession> _sessions = [];
    private readonly KeyTable _savedKeys = new();
    private SnapshotPrefix _part = NewPart(table);
    private int _count;
    private bool _hasAllSessions;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!_hasAllSessions && bytes.Length > 0)
        {
            bytes = bytes[_part.Consume(bytes)..];
            Invariant.Require(_part.Error is null, "a session in a snapshot must have a length");
            if (KeyBlocks.IsBlock(_part.Bytes.Span))
            {
                KeyBlocks.Decode(_part.Bytes.Span, _savedKeys);
                _part = NewPart(table);
            }
            else if (_part.IsComplete)
            {
                ReadPart();
            }
        }

        if (bytes.Length > 0)
        {
            inner.Write(bytes);
        }
    }

    public void Verify()
    {
        RequireAllSessions();
        inner.Verify();
    }

    public void Commit() => Commit(null, null);

    /// <summary>Commits the state. An on-disk state is committed together with its checkpoint.</summary>
    public void Commit(DiskMachine? disk, StateCheckpoint? checkpoint)
    {
        RequireAllSessions();
        ISelfVerifyingSink.PrepareCommit(inner);

        // The time of an operator's archive is not that of this cluster.
        KeyTable restoredKeys = table is null ? _savedKeys.MovedTo(keys.Now) : _savedKeys;
        if (disk is not null && checkpoint is not null)
        {
            disk.Commit((IDiskSnapshotSink)inner, checkpoint, table is null ? null : _sessions, restoredKeys);
        }
        else
        {
            inner.Commit();
        }

        table?.Restore(_sessions);
        keys.Replace(restoredKeys);
        committed?.Invoke();
    }

    public void Dispose() => inner.Dispose();

    private static SnapshotPrefix NewPart(SessionTable? table) =>
        new("session", Array.MaxLength - SnapshotPrefix.LengthBytes, table is null ? CheckedBytesMax : int.MaxValue);

    private void RequireAllSessions() => Invariant.Require(_hasAllSessions, "a snapshot must contain all of its sessions");

    private void ReadPart()
    {
        _hasAllSessions = _part is { Bytes.IsEmpty: true, IsDiscarded: false };
        if (!_hasAllSessions)
        {
            _count++;
            Invariant.Require(_count <= Limits.SessionsMax, "a snapshot must not contain more sessions than can be open");
        }

        if (!_part.Bytes.IsEmpty)
        {
            StoredSession session = SessionMap.Decode(_part.Bytes);
            if (table is not null)
            {
                _sessions.Add(session);
            }
        }

        _part = NewPart(table);
    }
}
