using RaftSim.Storage;

namespace RaftSim.Simulation;

/// <summary>
/// A simulated disk in virtual time. A crash loses unsynced data, independently for each sector and each directory change.
/// Operations have seeded latencies and execute sequentially, at the moment they complete. The contents live in this object:
/// after <see cref="Crash"/> it is the disk of the restarted server.
/// </summary>
/// <remarks>
/// The disk calls <c>schedule(token, delay)</c> whenever an operation starts. The world must call <see cref="TryComplete"/>
/// with that token after <c>delay</c>, and deliver the result to the server. For tokens from before a crash it returns
/// <see langword="false"/>, so queued events need not be removed.
/// </remarks>
internal sealed partial class SimDisk : IDisk
{
    private SimDiskOptions _options;
    private readonly Action<ulong, Duration> _schedule;
    private readonly Draw _draw;
    private readonly Queue<DiskOp> _queue = new();
    private readonly SortedDictionary<FileId, SimDiskFile> _entries = [];
    private readonly SortedDictionary<FileId, SimDiskFile> _durableEntries = [];
    private readonly List<DirChange> _dirChanges = [];
    private readonly ulong[] _counts = new ulong[(int)SimDiskFault.Misdirected + 1];
    private long _bytes;

    // The executing operation. The queue behind it is usually empty.
    private DiskOp _currentOp;

    private bool _isBusy;
    private ulong _token;
    private ulong _epoch;
    private ulong _startedOps;
    private Draw _currentDraw;

    /// <summary>Creates an empty disk.</summary>
    /// <param name="prng">
    /// Determines latencies and faults. Those of an operation depend only on its sequence number since the last crash, kill or
    /// wipe, so that omitting one changes no other.
    /// </param>
    /// <param name="options">How the disk behaves.</param>
    /// <param name="schedule">
    /// Called with a token and a delay, after which <see cref="TryComplete"/> must be called with that token.
    /// <see cref="Submit"/> may call it, too.
    /// </param>
    public SimDisk(Prng prng, SimDiskOptions options, Action<ulong, Duration> schedule)
    {
        ArgumentNullException.ThrowIfNull(prng);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(schedule);
        options.Validate();
        _options = options;
        _schedule = schedule;
        _draw = new Draw(prng.Derive(1).NextUInt64());
    }

    /// <summary>The number of operations that are queued or executing.</summary>
    public int InFlight => _isBusy ? _queue.Count + 1 : _queue.Count;

    /// <summary>Whether the disk is temporarily full, as if other programs had used all its space.</summary>
    public bool IsFull { get; set; }

    /// <summary>Returns how often a fault occurred.</summary>
    public ulong Count(SimDiskFault fault) => _counts[(int)fault];

    /// <inheritdoc/>
    public void Submit(in DiskOp op)
    {
        if (_isBusy)
        {
            _queue.Enqueue(op);
            return;
        }

        _currentOp = op;
        _isBusy = true;
        Begin(op.Kind);
    }

    /// <summary>
    /// Executes the operation that was scheduled with the token <paramref name="wake"/>; returns false if a crash has cancelled
    /// it.
    /// </summary>
    public bool TryComplete(ulong wake, out DiskCompletion completion)
    {
        if (wake != _token || !_isBusy)
        {
            completion = default;
            return false;
        }

        completion = Execute(_currentOp, _currentDraw);
        Advance();
        if (_isBusy)
        {
            Begin(_currentOp.Kind);
        }

        return true;
    }

    /// <summary>
    /// Simulates a power failure. A random prefix of the submitted operations still executes. Unsynced data is kept, lost or
    /// torn. No earlier operation reports completion, and the disk is immediately ready for a restarted server.
    /// </summary>
    /// <param name="prng">Decides what is lost.</param>
    /// <param name="crash">The kind of data loss.</param>
    public void Crash(Prng prng, SimDiskCrash crash = SimDiskCrash.Any)
    {
        ArgumentNullException.ThrowIfNull(prng);
        ExecuteRandomPrefix(prng);
        CrashImmediately(prng, crash);
    }

    /// <summary>Simulates a power failure without executing any in-flight operation.</summary>
    internal void CrashImmediately(Prng prng, SimDiskCrash crash)
    {
        RecordFault(SimDiskFault.Crash);
        IsTornWritePending = false;
        CancelPending();
        foreach (SimDiskFile file in FilesThatMaySurvive())
        {
            file.Crash(ResolveCrashMode(crash, prng), prng, RecordFault);
        }

        LoseDirChanges(ResolveCrashMode(crash, prng), prng);
        _bytes = _entries.Values.Sum(file => (long)file.Length);
    }

    /// <summary>
    /// Kills the server's process. Operations that it had submitted may or may not be executed, but nothing written is lost.
    /// </summary>
    /// <param name="prng">Decides how many of the submitted operations are still executed.</param>
    public void Kill(Prng prng)
    {
        ArgumentNullException.ThrowIfNull(prng);
        ExecuteRandomPrefix(prng);
    }

    /// <summary>Permanently deletes all files, as an operator might while the server is down.</summary>
    public void Wipe()
    {
        RecordFault(SimDiskFault.Wipe);
        _armedFault = null;
        _entries.Clear();
        _durableEntries.Clear();
        _dirChanges.Clear();
        _bytes = 0;
        CancelPending();
    }

    /// <summary>
    /// Returns the bytes of a file as a program would read them now; throws <see cref="ArgumentException"/> if the file
    /// does not exist.
    /// </summary>
    public byte[] ReadAll(FileId file)
    {
        if (!_entries.TryGetValue(file, out SimDiskFile? found))
        {
            throw new ArgumentException($"there is no file {file}", nameof(file));
        }

        byte[] bytes = new byte[found.Length];
        found.Read(0, bytes);
        return bytes;
    }

    /// <summary>The names of the files as a program would see them now.</summary>
    public IReadOnlyList<FileId> Files => [.. _entries.Keys];

    /// <summary>Flips one durable bit of a file.</summary>
    public void FlipBit(FileId file, int offset, int bit)
    {
        _entries[file].FlipBit(offset, bit);
        RecordFault(SimDiskFault.BitFlip);
    }

    // Cancels all pending operations and starts a new epoch, in which operation numbers restart.
    private void CancelPending()
    {
        _queue.Clear();
        Advance();
        _token++;
        _epoch++;
        _startedOps = 0;
    }

    private void Advance() => _isBusy = _queue.TryDequeue(out _currentOp);

    private void RecordFault(SimDiskFault fault)
    {
        _counts[(int)fault]++;
        OnFault?.Invoke(fault);
    }

    private DiskCompletion Execute(in DiskOp op, Draw draw)
    {
        if (op.Kind is DiskOpKind.Sync or DiskOpKind.SyncDirectory)
        {
            if (Happens(draw, OperationKey.Fails, _options.SyncFailuresPerMillion) || TryConsumeFault(SimDiskFault.SyncFailure))
            {
                return FailSync(op);
            }

            if (op.Kind == DiskOpKind.Sync && _entries.TryGetValue(op.File, out SimDiskFile? synced)
                && TryConsumeFault(SimDiskFault.SyncLie))
            {
                RecordFault(SimDiskFault.SyncLie);
                synced.DiscardUnsynced();
                return new(op.Ticket, DiskStatus.Ok);
            }
        }
        else if (Happens(draw, OperationKey.Fails, _options.FailuresPerMillion) || TryConsumeFault(SimDiskFault.Failure))
        {
            RecordFault(SimDiskFault.Failure);
            return new(op.Ticket, DiskStatus.Failed, Detail: "simulated input/output error");
        }

        return op.Kind switch
        {
            DiskOpKind.List => new(op.Ticket, DiskStatus.Ok, Files: _entries.Keys.ToArray()),
            DiskOpKind.Create => Create(op),
            DiskOpKind.SyncDirectory => SyncDirectory(op),
            _ => _entries.TryGetValue(op.File, out SimDiskFile? file)
                ? ExecuteOn(file, op)
                : new(op.Ticket, DiskStatus.NotFound, Detail: "no such file"),
        };
    }

    private DiskCompletion ExecuteOn(SimDiskFile file, in DiskOp op)
    {
        int before = file.Length;
        long after = op.Kind switch
        {
            DiskOpKind.Write => Math.Max(before, op.Offset + op.Data.Length),
            DiskOpKind.Preallocate or DiskOpKind.Truncate => op.Length,
            _ => before,
        };
        bool needsSpace = after > before || (op.Kind == DiskOpKind.Write && _options.CopiesOnWrite)
            || (op.Kind == DiskOpKind.Rename && _options.RenameNeedsSpace);
        if (needsSpace && (IsFull || _bytes + (after - before) > _options.CapacityBytes))
        {
            RecordFault(SimDiskFault.Full);
            return new(op.Ticket, DiskStatus.Full, Detail: "no space left on the simulated disk");
        }

        long length = 0;
        switch (op.Kind)
        {
            case DiskOpKind.Size:
                length = before;
                break;
            case DiskOpKind.Read:
                length = file.Read(op.Offset, op.Buffer.Span);
                break;
            case DiskOpKind.Write:
                file.Write(MisdirectIfArmed(op), op.Data.Span);
                TearIfArmed(op);
                break;
            case DiskOpKind.Sync:
                file.Sync();
                break;
            case DiskOpKind.Preallocate:
                file.Preallocate((int)op.Length);
                break;
            case DiskOpKind.Truncate:
                file.Truncate((int)op.Length);
                break;
            default:
                Move(file, op);
                break;
        }

        _bytes += file.Length - before;
        return new(op.Ticket, DiskStatus.Ok, length);
    }

    private DiskCompletion FailSync(in DiskOp op)
    {
        RecordFault(SimDiskFault.SyncFailure);
        if (op.Kind == DiskOpKind.Sync && _entries.TryGetValue(op.File, out SimDiskFile? file))
        {
            file.DiscardUnsynced();
        }

        return new(op.Ticket, DiskStatus.Failed, Detail: "simulated input/output error");
    }

    private DiskCompletion Create(in DiskOp op)
    {
        SimDiskFile file = new();
        if (!_entries.TryAdd(op.File, file))
        {
            return new(op.Ticket, DiskStatus.Failed, Detail: "the file exists");
        }

        _dirChanges.Add(new(null, op.File, file));
        return new(op.Ticket, DiskStatus.Ok);
    }

    private void Move(SimDiskFile file, in DiskOp op)
    {
        FileId? target = op.Kind == DiskOpKind.Rename ? op.Target : null;
        _entries.Remove(op.File);
        if (target is not { } name)
        {
            _bytes -= file.Length;
        }
        else
        {
            if (_entries.TryGetValue(name, out SimDiskFile? replaced))
            {
                _bytes -= replaced.Length;
            }

            _entries[name] = file;
        }

        _dirChanges.Add(new(op.File, target, file));
    }

    private DiskCompletion SyncDirectory(in DiskOp op)
    {
        _durableEntries.Clear();
        foreach ((FileId name, SimDiskFile file) in _entries)
        {
            _durableEntries.Add(name, file);
        }

        _dirChanges.Clear();
        return new(op.Ticket, DiskStatus.Ok);
    }

    private void ExecuteRandomPrefix(Prng prng)
    {
        ulong first = _startedOps;
        ulong count = prng.Below((ulong)InFlight + 1);
        for (ulong i = 0; i < count; i++)
        {
            Execute(_currentOp, DrawOf(first + i));
            Advance();
        }

        CancelPending();
    }

    private static SimDiskCrash ResolveCrashMode(SimDiskCrash crash, Prng prng) =>
        crash == SimDiskCrash.Any ? (SimDiskCrash)(1 + prng.Below((ulong)SimDiskCrash.Each)) : crash;

    private IEnumerable<SimDiskFile> FilesThatMaySurvive() =>
        _durableEntries.Values.Concat(_dirChanges.Select(change => change.File)).Distinct();

    private void LoseDirChanges(SimDiskCrash crash, Prng prng)
    {
        int point = (int)prng.Below((ulong)_dirChanges.Count + 1);
        for (int i = 0; i < _dirChanges.Count; i++)
        {
            bool kept = crash switch
            {
                SimDiskCrash.LoseAll => false,
                SimDiskCrash.KeepAll => true,
                SimDiskCrash.PointInTime => i < point,
                _ => prng.Chance(1, 2),
            };
            if (!kept || !Apply(_dirChanges[i]))
            {
                RecordFault(SimDiskFault.NameLost);
            }
        }

        _dirChanges.Clear();
        _entries.Clear();
        foreach ((FileId name, SimDiskFile file) in _durableEntries)
        {
            _entries.Add(name, file);
        }
    }

    // Returns false if the old name of the file did not survive: then there is nothing to rename or delete.
    private bool Apply(DirChange change)
    {
        if (change.From is { } from)
        {
            if (!_durableEntries.TryGetValue(from, out SimDiskFile? found) || found != change.File)
            {
                return false;
            }

            _durableEntries.Remove(from);
        }

        if (change.To is { } to)
        {
            _durableEntries[to] = change.File;
        }

        return true;
    }

    private readonly record struct DirChange(FileId? From, FileId? To, SimDiskFile File);

    /// <summary>
    /// Turns this empty disk into a crash-consistent copy of another: all synced data, plus whatever unsynced data a crash at
    /// this moment could leave.
    /// </summary>
    internal void CloneFrom(SimDisk original, Prng prng)
    {
        List<(SimDiskFile Original, SimDiskFile Copy)> files = [];
        foreach ((FileId name, SimDiskFile file) in original._entries)
        {
            _entries.Add(name, CopyOf(file));
        }

        foreach ((FileId name, SimDiskFile file) in original._durableEntries)
        {
            _durableEntries.Add(name, CopyOf(file));
        }

        foreach (DirChange change in original._dirChanges)
        {
            _dirChanges.Add(change with { File = CopyOf(change.File) });
        }

        CrashImmediately(prng, SimDiskCrash.Any);

        // A file may have several names, including previous ones.
        SimDiskFile CopyOf(SimDiskFile file)
        {
            foreach ((SimDiskFile source, SimDiskFile copy) in files)
            {
                if (source == file)
                {
                    return copy;
                }
            }

            files.Add((file, file.Clone()));
            return files[^1].Copy;
        }
    }

    private void Begin(DiskOpKind kind)
    {
        _currentDraw = DrawOf(++_startedOps);
        bool sync = kind is DiskOpKind.Sync or DiskOpKind.SyncDirectory;
        Duration delay = sync
            ? _currentDraw.Between(OperationKey.Delay, _options.SyncMin, _options.SyncMax)
            : _currentDraw.Between(OperationKey.Delay, _options.OperationMin, _options.OperationMax);
        if (Happens(_currentDraw, OperationKey.HasStall, _options.StallsPerMillion))
        {
            RecordFault(SimDiskFault.Stall);
            delay += _currentDraw.Between(OperationKey.Stall, Duration.Zero, _options.StallMax);
        }

        _schedule(++_token, delay);
    }

    // Returns the draw for the n-th operation of the current epoch.
    private Draw DrawOf(ulong number) => _draw.At(_epoch).At(number);

    private static bool Happens(Draw draw, ushort key, uint perMillion) =>
        perMillion > 0 && draw.Below(key, 1_000_000UL) < perMillion;

    // The draw keys of one operation.
    private static class OperationKey
    {
        public const ushort Delay = 1;
        public const ushort HasStall = 2;
        public const ushort Stall = 3;
        public const ushort Fails = 4;
    }
}
