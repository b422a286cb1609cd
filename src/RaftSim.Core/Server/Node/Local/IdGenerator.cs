namespace RaftSim.Server;

/// <summary>Generates the ids and sequence numbers that a server needs during one incarnation.</summary>
/// <param name="prng">A random stream that nothing else reads.</param>
internal sealed class IdGenerator(Prng prng)
{
    private readonly ulong _incarnation = prng.NextUInt64();
    private ulong _lastSequence;
    private ulong _lastNumber;

    /// <summary>The initial value for counters that other servers see, so that two incarnations do not reuse values.</summary>
    public ulong CounterSeed => _incarnation >> 1;

    /// <summary>Returns the id of the next request that this server accepts or originates.</summary>
    public CommandId NextCommand(ServerId self) => new(self, _incarnation, ++_lastSequence);

    /// <summary>Returns a correlation id for a read, a query or a snapshot step, unique across all three.</summary>
    public ulong NextNumber() => ++_lastNumber;

    /// <summary>Returns a random UUID (RFC 9562, version 4) in lower case.</summary>
    public ServerId NewServerId()
    {
        const ulong versionMask = 0xF000, version = 0x4000;
        const ulong variantMask = 0xC000_0000_0000_0000, variant = 0x8000_0000_0000_0000;
        ulong high = (prng.NextUInt64() & ~versionMask) | version;
        ulong low = (prng.NextUInt64() & ~variantMask) | variant;
        string digits = $"{high:x16}{low:x16}";
        return new ServerId($"{digits[..8]}-{digits[8..12]}-{digits[12..16]}-{digits[16..20]}-{digits[20..]}");
    }

    public DiskId NewDiskId() => new(prng.NextUInt64(), prng.NextUInt64());

    public ClusterId NewClusterId() => new(prng.NextUInt64(), prng.NextUInt64());

    public SnapshotId NewSnapshotId() => new(prng.NextUInt64(), prng.NextUInt64() | 1);

    /// <summary>Returns the id of a snapshot export; never 0.</summary>
    public ulong NewExportId() => prng.NextUInt64() | 1;
}
