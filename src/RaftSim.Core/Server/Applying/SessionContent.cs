using System.Buffers.Binary;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

// Encodes client sessions as the first part of a snapshot's content. Each session is length-prefixed, and a length of 0 ends the
// list.
internal static class SessionContent
{
    public const int LengthBytes = sizeof(int);

    /// <summary>Encodes a session with its length; null yields the zero-length terminator.</summary>
    public static ReadOnlyMemory<byte> Of(Session? session)
    {
        ReadOnlySpan<byte> body = session is null ? default : SessionMap.Encode(session);
        byte[] bytes = new byte[LengthBytes + body.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, body.Length);
        body.CopyTo(bytes.AsSpan(LengthBytes));
        return bytes;
    }
}

/// <summary>Reads captured sessions, then a captured state. Each session is encoded only when it is read.</summary>
internal sealed class SessionSource(Session[] sessions, ISnapshotSource inner) : ISnapshotSource
{
    private ReadOnlyMemory<byte> _encoded;
    private int _next;

    public int Read(Span<byte> buffer)
    {
        if (_encoded.IsEmpty && _next <= sessions.Length)
        {
            _encoded = SessionContent.Of(_next < sessions.Length ? sessions[_next] : null);
            _next++;
        }

        if (_encoded.IsEmpty)
        {
            return inner.Read(buffer);
        }

        int length = Math.Min(_encoded.Length, buffer.Length);
        _encoded.Span[..length].CopyTo(buffer);
        _encoded = _encoded[length..];
        return length;
    }

    public void Dispose() => inner.Dispose();
}

/// <summary>
/// Restores sessions, then passes the remaining bytes to the state machine. Both are replaced together, on commit.
/// </summary>
/// <param name="table">The table to restore; <see langword="null"/> if the sessions are only read.</param>
/// <param name="inner">Receives the state machine's part.</param>
/// <param name="committed">Called when the state has been replaced.</param>
internal sealed class SessionSink(SessionTable? table, ISnapshotSink inner, Action? committed = null) : ISnapshotSink
{
    // Sessions that are only read come from an operator's archive. A session above this size is skipped, so that it needs no
    // memory.
    private const int CheckedBytesMax = 4 << 20;

    private readonly List<Session> _sessions = [];
    private SnapshotPrefix _part = NewPart(table);
    private int _count;
    private bool _hasAllSessions;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!_hasAllSessions && bytes.Length > 0)
        {
            bytes = bytes[_part.Consume(bytes)..];
            Invariant.Require(_part.Error is null, "a session in a snapshot must have a length");
            if (_part.IsComplete)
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
        if (disk is not null && checkpoint is not null)
        {
            disk.Commit((IDiskSnapshotSink)inner, checkpoint, table is null ? null : _sessions);
        }
        else
        {
            inner.Commit();
        }

        table?.Restore(_sessions);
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
            Session session = SessionMap.Decode(_part.Bytes);
            if (table is not null)
            {
                _sessions.Add(session);
            }
        }

        _part = NewPart(table);
    }
}
