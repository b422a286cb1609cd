namespace RaftSim.Simulation;

/// <summary>
/// One simulated file: its visible contents (the page cache) and its durable contents. Sector writes are atomic. A sector that
/// survives a crash has the content that it had after one of the writes to it.
/// </summary>
internal sealed class SimDiskFile
{
    internal const int SectorBytes = 512;

    private readonly List<Change> _changes = [];
    private readonly SparseBytes _visible = new();
    private readonly SparseBytes _durable = new();
    private int _visibleLength;
    private int _durableLength;
    private byte[] _images = [];
    private int _imagesLength;

    private enum ChangeKind : byte
    {
        Write,
        Preallocate,
        Truncate,
    }

    internal int Length => _visibleLength;

    /// <summary>Returns an independent copy, with the visible and the durable bytes.</summary>
    internal SimDiskFile Clone()
    {
        SimDiskFile copy = new()
        {
            _visibleLength = _visibleLength,
            _durableLength = _durableLength,
            _images = [.. _images],
            _imagesLength = _imagesLength,
        };
        copy._visible.CopyFrom(_visible, 0, _visibleLength);
        copy._durable.CopyFrom(_durable, 0, _durableLength);
        copy._changes.AddRange(_changes);
        return copy;
    }

    internal int Read(long offset, Span<byte> buffer)
    {
        int start = (int)Math.Min(offset, _visibleLength);
        int count = Math.Min(buffer.Length, _visibleLength - start);
        _visible.Read(start, buffer[..count]);
        return count;
    }

    internal void Write(int offset, ReadOnlySpan<byte> data)
    {
        int end = checked(offset + data.Length);
        _visibleLength = Math.Max(_visibleLength, end);
        _visible.Write(offset, data);

        // The image consists of whole sectors, because the cached page reaches the disk, not the bytes of one write.
        int from = offset / SectorBytes * SectorBytes;
        int to = Math.Min(RoundUp(end), _visibleLength);
        Grow(ref _images, checked(_imagesLength + (to - from)));
        _visible.Read(from, _images.AsSpan(_imagesLength, to - from));
        _changes.Add(new(ChangeKind.Write, from, to, _imagesLength));
        _imagesLength += to - from;
    }

    internal void Preallocate(int length)
    {
        if (length > _visibleLength)
        {
            _changes.Add(new(ChangeKind.Preallocate, _visibleLength, length, 0));
            _visibleLength = length;
        }
    }

    internal void Truncate(int length)
    {
        _visible.Clear(length, _visibleLength);
        _visibleLength = length;
        _changes.Add(new(ChangeKind.Truncate, length, length, 0));
    }

    internal void Sync()
    {
        foreach (Change change in _changes)
        {
            int to = Math.Min(change.To, _visibleLength);
            _durable.CopyFrom(_visible, change.From, to);
            SetDurableLength(change.Kind == ChangeKind.Truncate ? to : Math.Max(_durableLength, to));
        }

        DiscardUnsynced();
    }

    /// <summary>
    /// Stops tracking all unsynced changes. After a failed sync this means that nothing became durable, and no later sync
    /// retries them.
    /// </summary>
    internal void DiscardUnsynced()
    {
        _changes.Clear();
        _imagesLength = 0;
    }

    internal bool HasUnsynced => _changes.Count > 0;

    internal int DurableLength => _durableLength;

    internal byte[] ReadDurable()
    {
        byte[] bytes = new byte[_durableLength];
        _durable.Read(0, bytes);
        return bytes;
    }

    internal void FlipBit(int offset, int bit)
    {
        _durable[offset] ^= (byte)(1 << bit);
        if (offset < _visibleLength)
        {
            _visible[offset] ^= (byte)(1 << bit);
        }
    }

    /// <summary>Reverts to the durable bytes, plus the changes that survive the crash.</summary>
    internal void Crash(SimDiskCrash crash, Prng prng, Action<SimDiskFault> count)
    {
        int point = (int)prng.Below((ulong)_changes.Count + 1);
        for (int i = 0; i < _changes.Count; i++)
        {
            bool isTorn = crash == SimDiskCrash.Tear && i == _changes.Count - 1;
            PersistPartially(_changes[i], isTorn ? 2 : SurvivingQuarters(crash, i, point, prng), prng, count);
        }

        DiscardUnsynced();
        _visible.CopyFrom(_durable, 0, _durableLength);
        _visible.Clear(_durableLength, _visibleLength);
        _visibleLength = _durableLength;
    }

    // Returns how many of 4 sectors survive on average.
    private static ulong SurvivingQuarters(SimDiskCrash crash, int index, int point, Prng prng) => crash switch
    {
        SimDiskCrash.LoseAll => 0,
        SimDiskCrash.KeepAll => 4,
        SimDiskCrash.PointInTime when index == point => 2,
        SimDiskCrash.PointInTime => index < point ? 4UL : 0UL,
        _ => prng.Below(3) * 2,
    };

    private void PersistPartially(in Change change, ulong quarters, Prng prng, Action<SimDiskFault> count)
    {
        if (change.Kind == ChangeKind.Truncate)
        {
            if (prng.Chance(quarters, 4))
            {
                SetDurableLength(change.To);
            }

            return;
        }

        int kept = 0;
        int lost = 0;
        for (int from = change.From; from < change.To;)
        {
            int to = Math.Min(RoundUp(from + 1), change.To);
            if (quarters == 4 || prng.Chance(quarters, 4))
            {
                kept++;
                PersistSector(change, from, to);
            }
            else
            {
                lost++;
            }

            from = to;
        }

        if (lost > 0)
        {
            count(kept == 0 ? SimDiskFault.WriteLost : SimDiskFault.WriteTorn);
        }
    }

    private void PersistSector(in Change change, int from, int to)
    {
        SetDurableLength(Math.Max(_durableLength, to));
        if (change.Kind == ChangeKind.Preallocate)
        {
            _durable.Clear(from, to);
        }
        else
        {
            _durable.Write(from, _images.AsSpan(change.Image + (from - change.From), to - from));
        }
    }

    private void SetDurableLength(int length)
    {
        _durable.Clear(length, _durableLength);
        _durableLength = length;
    }

    private static int RoundUp(int length) => checked((length + SectorBytes - 1) / SectorBytes * SectorBytes);

    private static void Grow(ref byte[] bytes, int length)
    {
        if (length > bytes.Length)
        {
            Array.Resize(ref bytes, Math.Max(length, (int)Math.Min(bytes.Length * 2L, Array.MaxLength)));
        }
    }

    private readonly record struct Change(ChangeKind Kind, int From, int To, int Image);
}
