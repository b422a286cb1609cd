namespace RaftSim.Simulation;

/// <summary>
/// One simulated file: its visible contents (the page cache) and its durable contents. Sector writes are atomic. A sector that
/// survives a crash has the content that it had after one of the writes to it.
/// </summary>
internal sealed class SimDiskFile
{
    internal const int SectorBytes = 512;

    private readonly List<Change> _changes = [];
    private readonly SparseBytes _seen = new();
    private readonly SparseBytes _durable = new();
    private int _seenLength;
    private int _durableLength;
    private byte[] _images = [];
    private int _imagesLength;

    private enum ChangeKind : byte
    {
        Write,
        Fill,
        Truncate,
    }

    internal int Length => _seenLength;

    /// <summary>Returns an independent copy, with the visible and the durable bytes.</summary>
    internal SimDiskFile Copy()
    {
        SimDiskFile copy = new()
        {
            _seenLength = _seenLength,
            _durableLength = _durableLength,
            _images = [.. _images],
            _imagesLength = _imagesLength,
        };
        copy._seen.CopyFrom(_seen, 0, _seenLength);
        copy._durable.CopyFrom(_durable, 0, _durableLength);
        copy._changes.AddRange(_changes);
        return copy;
    }

    internal int Read(long offset, Span<byte> buffer)
    {
        int start = (int)Math.Min(offset, _seenLength);
        int count = Math.Min(buffer.Length, _seenLength - start);
        _seen.Read(start, buffer[..count]);
        return count;
    }

    internal void Write(int offset, ReadOnlySpan<byte> data)
    {
        int end = checked(offset + data.Length);
        _seenLength = Math.Max(_seenLength, end);
        _seen.Write(offset, data);

        // The image consists of whole sectors, because the cached page reaches the disk, not the bytes of one write.
        int from = offset / SectorBytes * SectorBytes;
        int to = Math.Min(RoundUp(end), _seenLength);
        Grow(ref _images, checked(_imagesLength + (to - from)));
        _seen.Read(from, _images.AsSpan(_imagesLength, to - from));
        _changes.Add(new(ChangeKind.Write, from, to, _imagesLength));
        _imagesLength += to - from;
    }

    internal void Fill(int length)
    {
        if (length > _seenLength)
        {
            _changes.Add(new(ChangeKind.Fill, _seenLength, length, 0));
            _seenLength = length;
        }
    }

    internal void Truncate(int length)
    {
        _seen.Clear(length, _seenLength);
        _seenLength = length;
        _changes.Add(new(ChangeKind.Truncate, length, length, 0));
    }

    internal void Sync()
    {
        foreach (Change change in _changes)
        {
            int to = Math.Min(change.To, _seenLength);
            _durable.CopyFrom(_seen, change.From, to);
            SetDurableLength(change.Kind == ChangeKind.Truncate ? to : Math.Max(_durableLength, to));
        }

        Forget();
    }

    /// <summary>
    /// Stops tracking all unsynced changes. After a failed sync this means that nothing became durable, and no later sync
    /// retries them.
    /// </summary>
    internal void Forget()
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
        if (offset < _seenLength)
        {
            _seen[offset] ^= (byte)(1 << bit);
        }
    }

    /// <summary>Reverts to the durable bytes, plus the changes that survive the crash.</summary>
    internal void Crash(SimDiskCrash crash, Prng prng, Action<SimDiskFault> count)
    {
        int point = (int)prng.Below((ulong)_changes.Count + 1);
        for (int i = 0; i < _changes.Count; i++)
        {
            bool isTorn = crash == SimDiskCrash.Tear && i == _changes.Count - 1;
            KeepPart(_changes[i], isTorn ? 2 : SharesOf(crash, i, point, prng), prng, count);
        }

        Forget();
        _seen.CopyFrom(_durable, 0, _durableLength);
        _seen.Clear(_durableLength, _seenLength);
        _seenLength = _durableLength;
    }

    // Returns how many of 4 sectors survive on average.
    private static ulong SharesOf(SimDiskCrash crash, int index, int point, Prng prng) => crash switch
    {
        SimDiskCrash.LoseAll => 0,
        SimDiskCrash.KeepAll => 4,
        SimDiskCrash.PointInTime when index == point => 2,
        SimDiskCrash.PointInTime => index < point ? 4UL : 0UL,
        _ => prng.Below(3) * 2,
    };

    private void KeepPart(in Change change, ulong shares, Prng prng, Action<SimDiskFault> count)
    {
        if (change.Kind == ChangeKind.Truncate)
        {
            if (prng.Chance(shares, 4))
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
            if (shares == 4 || prng.Chance(shares, 4))
            {
                kept++;
                KeepSector(change, from, to);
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

    private void KeepSector(in Change change, int from, int to)
    {
        SetDurableLength(Math.Max(_durableLength, to));
        if (change.Kind == ChangeKind.Fill)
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
