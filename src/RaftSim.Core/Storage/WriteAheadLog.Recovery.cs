namespace RaftSim.Storage;

public sealed partial class WriteAheadLog
{
    private SegmentChain _chain = new();
    private Reading _reading;
    private byte[] _readBytes = [];
    private int _readLength;
    private bool _previousContinued = true;
    private ulong _previousNextOrdinal;
    private long _previousPosition;
    private long _previousFilled;

    // The steps of recovery. Each one waits for the previous one.
    private enum Reading : byte
    {
        List,
        Clean,
        Size,
        Read,
        Repair,
    }

    private void Recover(in DiskCompletion completion)
    {
        switch (_reading)
        {
            case Reading.List:
                Listed(completion.Files.Span);
                break;
            case Reading.Clean:
                BeginReading();
                break;
            case Reading.Size:
                Sized(completion.Length);
                break;
            case Reading.Read:
                ReadSegment(completion.Length);
                break;
            default:
                Repaired();
                break;
        }
    }

    private void Listed(ReadOnlySpan<FileId> files)
    {
        foreach (FileId file in files)
        {
            if (LogFormat.IsUnfinished(file))
            {
                // The file never got its final name, so nothing in it was ever acknowledged.
                Submit(Purpose.Step, DiskOpKind.Delete, file);
            }
        }

        _chain = new(_options.RequestedId, _options.Paging);
        if (!_chain.AcceptNames(files))
        {
            Refuse();
            return;
        }

        _reading = Reading.Clean;
        Submit(Purpose.Recovery, DiskOpKind.SyncDirectory);
    }

    private void BeginReading()
    {
        if (_chain.Count > 0)
        {
            _reading = Reading.Size;
            Submit(Purpose.Recovery, DiskOpKind.Size, _chain.File);
            return;
        }

        Id = _options.RequestedId.IsNone ? _options.NewId : _options.RequestedId;
        Disk = _options.NewDisk;
        StartSegment();
    }

    private void Sized(long length)
    {
        if (!_chain.AcceptLength(length))
        {
            Refuse();
            return;
        }

        _readLength = (int)length;
        if (_readBytes.Length < _readLength)
        {
            _readBytes = new byte[_readLength];
        }

        _reading = Reading.Read;
        Submit(Purpose.Recovery, DiskOpKind.Read, _chain.File, buffer: _readBytes.AsMemory(0, _readLength));
    }

    private void ReadSegment(long length)
    {
        bool isGood = _chain.AcceptSegment(
            _readBytes.AsSpan(0, _readLength), length, out SegmentHeader header, out SegmentEnd end, Place);
        Id = _chain.Id;
        Disk = _chain.Disk;
        _segments.Add((header.Number, header.Before.HeldThrough));
        if (!isGood)
        {
            Refuse();
        }
        else if (_chain.IsLast)
        {
            Repair(header, end);
        }
        else
        {
            _previousContinued = end.Continued;
            _previousNextOrdinal = _chain.Replay.NextOrdinal;
            _previousPosition = end.Offset;
            _previousFilled = _readLength;
            _chain.GoOn();
            BeginReading();
        }
    }

    private void Place(int offset)
    {
        LogReplay replay = _chain.Replay;
        _pages.Extents.Add(new(_chain.Number, offset, offset + replay.FrameBytes, replay.AppendedFrom, replay.LastIndex));
    }

    // Repairs three things before the log is used. Frames not proven to be synced may exist only in the page cache, where a
    // failed sync can even have marked them clean, so they are written again. Zeros may be missing on the disk for the same
    // reason, so they are truncated and preallocated again. A torn write after the last valid frame is zeroed, so that it can
    // never be read as a continuation of later frames.
    private void Repair(in SegmentHeader header, in SegmentEnd end)
    {
        EnterSegment(header.Number);
        _position = end.Offset;
        _filled = Math.Max(end.FilledTo, end.Offset);
        if (_filled < _readLength)
        {
            Submit(Purpose.Step, DiskOpKind.Truncate, _file, length: _filled);
        }

        Span<byte> tail = _readBytes.AsSpan(end.Offset, (int)_filled - end.Offset);
        int dirty = end.Offset + tail.LastIndexOfAnyExcept((byte)0) + 1;
        tail.Clear();
        if (dirty > end.Unproven)
        {
            ReadOnlyMemory<byte> data = _readBytes.AsMemory(end.Unproven, dirty - end.Unproven);
            Submit(Purpose.Step, DiskOpKind.Write, _file, offset: end.Unproven, data: data);
        }

        _capacity = _options.SegmentBytes;
        _nextOrdinal = _chain.Replay.NextOrdinal;
        _syncedThrough = _nextOrdinal - 1;
        _lastBatch = _chain.Replay.LastBatch;
        _claimed = end.SyncedThrough;
        _appended = _written = _chain.Replay.Checkpoint;
        _reading = Reading.Repair;
        Submit(Purpose.Recovery, DiskOpKind.Sync, _file);
    }

    private void Repaired()
    {
        if (!_previousContinued)
        {
            WriteContinued(_number - 1, _previousNextOrdinal, _previousPosition, _previousFilled);
        }

        Opened();
    }

    private void Opened()
    {
        _readBytes = [];
        _recovered = _chain.Replay.ToState();
        _chain = new();
        _phase = Phase.Open;
        _events.Enqueue(new(WriteAheadLogEventKind.Opened));
    }

    private void Refuse() => Fail($"{_chain.Damage}");
}
