namespace RaftSim.Server;

/// <summary>A snapshot of the replicated state that an operator exports. It is read once, part by part.</summary>
/// <param name="saveId">The id that clients use. It is random, so that it does not collide with exports on other servers.</param>
/// <param name="number">Identifies its operations in the apply stage.</param>
/// <param name="last">The last entry that it includes.</param>
/// <param name="prefix">The first bytes of its content.</param>
internal sealed class SnapshotExport(ulong saveId, ulong number, LogPosition last, ReadOnlyMemory<byte> prefix)
{
    private readonly List<PendingRequest> _readers = [];
    private ReadOnlyMemory<byte> _prefix = prefix;
    private byte[] _part = [];
    private int _filled;
    private ulong _nextPart;

    public ulong SaveId { get; } = saveId;

    public ulong Number { get; } = number;

    public string SnapshotName { get; set; } = "";

    /// <summary>
    /// When the export is dropped if it is not read further; <see cref="MonoTime.Never"/> if that time has yet to be set.
    /// </summary>
    public MonoTime ExpiresAt { get; set; } = MonoTime.Never;

    /// <summary>The part that was read last; <see langword="null"/> before the first.</summary>
    public SavedPartReply? LatestPart { get; private set; }

    /// <summary>Whether a part is being read.</summary>
    public bool IsReading { get; private set; }

    /// <summary>Whether a client is waiting for the next part.</summary>
    public bool HasReaders => _readers.Exists(static reader => reader.Stage == PendingStage.Querying);

    /// <summary>Whether the given part is the next one.</summary>
    public bool IsNext(ulong part) => part == _nextPart && LatestPart is not { IsLast: true };

    /// <summary>Adds a request that is waiting for the next part.</summary>
    public void AddReader(PendingRequest reader) => _readers.Add(reader);

    /// <summary>Removes and returns the waiting requests.</summary>
    public PendingRequest[] TakeReaders()
    {
        PendingRequest[] readers = [.. _readers];
        _readers.Clear();
        return readers;
    }

    /// <summary>Begins the next part. Returns the section of it that the state machine has to fill.</summary>
    public Memory<byte> BeginPart(int bytes)
    {
        IsReading = true;
        _part = new byte[bytes];
        _filled = Math.Min(_prefix.Length, _part.Length);
        _prefix[.._filled].CopyTo(_part);
        _prefix = _prefix[_filled..];
        return _part.AsMemory(_filled);
    }

    /// <summary>Ends and returns the part, after the state machine has filled <paramref name="read"/> bytes of it.</summary>
    public SavedPartReply EndPart(int read)
    {
        IsReading = false;
        int length = _filled + read;
        LatestPart = new SavedPartReply(
            SaveId, _nextPart++, last, _part.AsMemory(0, length), IsLast: length < _part.Length, SnapshotName);
        return LatestPart;
    }
}
