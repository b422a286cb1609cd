using RaftSim.Storage;

namespace RaftSim.Simulation;

// Single-operation fault injection and bit rot.
internal sealed partial class SimDisk
{
    private SimDiskFault? _armedFault;

    /// <summary>Called for every fault that occurs.</summary>
    internal Action<SimDiskFault>? OnFault { get; init; }

    /// <summary>
    /// Arms a fault for the next operation that it can affect: an I/O error, a failed sync, a sync that is acknowledged but not
    /// executed, a misdirected write, or a power failure after a multi-sector write. Null disarms it.
    /// </summary>
    internal void FailNext(SimDiskFault? fault) => _armedFault = fault;

    /// <summary>Stops all failures and stalls, whether random or armed.</summary>
    internal void DisableFaults()
    {
        _armedFault = null;
        _options = _options with { StallsPerMillion = 0, FailuresPerMillion = 0, SyncFailuresPerMillion = 0 };
    }

    /// <summary>
    /// Returns the operation that was scheduled with <paramref name="token"/>; false if a crash has cancelled it.
    /// </summary>
    internal bool TryPeek(ulong token, out DiskOp op)
    {
        op = _currentOp;
        return token == _token && _isBusy;
    }

    /// <summary>Whether a crash could lose data: there is an unsynced write or directory change.</summary>
    internal bool HasUnsynced => _dirChanges.Count > 0 || _durableEntries.Values.Any(file => file.HasUnsynced);

    /// <summary>Returns whether a write spans more than one sector, so that a crash can tear it.</summary>
    internal static bool CanTear(in DiskOp op) => op.Kind == DiskOpKind.Write && op.Data.Length > 0
        && op.Offset / SimDiskFile.SectorBytes != (op.Offset + op.Data.Length - 1) / SimDiskFile.SectorBytes;

    /// <summary>Whether the fault armed with <see cref="FailNext"/> has not occurred yet.</summary>
    internal bool IsArmed => _armedFault is not null;

    /// <summary>Whether the power must fail now, right after a multi-sector write.</summary>
    internal bool IsTornWritePending { get; private set; }

    /// <summary>
    /// Flips a bit where a program that reads all its files must detect it, if it matters: in a snapshot, in a log segment with
    /// at least two successors, or in the prefix of any segment that a later frame records as synced. The log tail is excluded,
    /// because no checksum can distinguish corruption there from a torn write. Returns false if nothing is durable.
    /// </summary>
    internal bool InjectBitRot(Prng prng)
    {
        List<FileId> files =
            [.. _durableEntries.Keys.Where(name => _durableEntries[name].DurableLength >= LogFormat.SegmentHeaderBytes)];
        if (files.Count == 0)
        {
            return false;
        }

        FileId chosen = files[(int)prng.Below((ulong)files.Count)];
        SimDiskFile file = _durableEntries[chosen];
        bool isSnapshot = SnapshotFormat.TryParseName(chosen, out _);
        int later = files.Count(other => other.CompareTo(chosen) > 0 && !SnapshotFormat.TryParseName(other, out _));
        int bytes = isSnapshot || later > 1 ? file.DurableLength : SyncedPrefixLength(file.ReadDurable());
        file.FlipBit((int)prng.Below((ulong)bytes), (int)prng.Below(8));
        RecordFault(SimDiskFault.BitFlip);
        return true;
    }

    // Returns the length up to the first frame that no later one reports as synced.
    private static int SyncedPrefixLength(ReadOnlySpan<byte> segment)
    {
        if (LogFormat.ReadSegmentHeader(segment, out SegmentHeader header) is not null)
        {
            return LogFormat.SegmentHeaderBytes;
        }

        LogReplay replay = new();
        replay.Begin(header);
        return SegmentReader.Read(segment, header, replay).UnprovenOffset;
    }

    private bool TryConsumeFault(SimDiskFault fault)
    {
        if (_armedFault != fault)
        {
            return false;
        }

        _armedFault = null;
        return true;
    }

    private void TearIfArmed(in DiskOp op)
    {
        if (CanTear(op))
        {
            IsTornWritePending = TryConsumeFault(SimDiskFault.WriteTorn);
        }
    }

    // Returns the effective offset of a write. A misdirected write goes to half its offset.
    private int MisdirectIfArmed(in DiskOp op)
    {
        if (op.Offset == 0 || !TryConsumeFault(SimDiskFault.Misdirected))
        {
            return (int)op.Offset;
        }

        RecordFault(SimDiskFault.Misdirected);
        return (int)op.Offset / 2;
    }
}
