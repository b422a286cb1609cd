using System.Buffers;
using RaftSim.Server;

namespace ProxyHost;

internal sealed class WriteList : SimpleStateMachine
{
    private readonly ArrayBufferWriter<byte> _lines = new();

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        _lines.Write(entry.Payload.Span);
        _lines.Write("\n"u8);
    }

    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Save(result);

    protected override void Save(IBufferWriter<byte> state) => state.Write(_lines.WrittenSpan);

    protected override void Load(ReadOnlyMemory<byte> state)
    {
        _lines.Clear();
        _lines.Write(state.Span);
    }
}
