using System.Buffers;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>
/// Counts its commands. A test can change the count, to cause a divergence that shows in the results or only in the checksum.
/// </summary>
public sealed class DivergingMachine(bool hasChecksum) : SimpleStateMachine
{
    private long _count;

    public long Count => Interlocked.Read(ref _count);

    public void Drift(long by = 1_000_000) => Interlocked.Add(ref _count, by);

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        Drift(1);
        if (!hasChecksum)
        {
            Save(result);
        }
    }

    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) { }

    public override ulong? GetStateChecksum() => hasChecksum ? GetSavedChecksum() : null;

    protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(Interlocked.Read(ref _count)));

    protected override void Load(ReadOnlyMemory<byte> state) => _count = BitConverter.ToInt64(state.Span);
}
