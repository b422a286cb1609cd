using System.Buffers;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>
/// A number. Version 1 can add to it; version 2 can also double it. Every command and query returns the number.
/// </summary>
public class VersionedMachine(int version) : SimpleStateMachine
{
    private long _number;

    public static byte[] Add => [1];

    public static byte[] Twice => [2];

    public override string SnapshotName => nameof(VersionedMachine);

    public override int CodeVersion => version;

    public override int RequiredVersion(ReadOnlyMemory<byte> command) => Math.Min(command.Span[0], version);

    // An unknown command changes nothing, so replicas of different versions would diverge silently.
    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        byte kind = entry.Payload.Span[0];
        _number = (kind == 1 ? _number + 1 : _number * (kind <= version ? 2 : 1)) % 1_000_003;
        Save(result);
    }

    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Save(result);

    protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(_number));

    protected override void Load(ReadOnlyMemory<byte> state) => _number = BitConverter.ToInt64(state.Span);
}
