using System.Buffers;
using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.Race;

/// <summary>Keeps a value for each key.</summary>
internal sealed class KeyValueStore : SimpleStateMachine
{
    private Dictionary<string, byte[]> _values = new(StringComparer.Ordinal);

    /// <summary>Makes the command that sets a value.</summary>
    public static byte[] Put(byte[] key, byte[] value) => [(byte)key.Length, .. key, .. value];

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        ReadOnlySpan<byte> command = entry.Payload.Span;
        string key = System.Text.Encoding.UTF8.GetString(command.Slice(1, command[0]));
        _values[key] = command[(1 + command[0])..].ToArray();
    }

    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        result.Write(_values[System.Text.Encoding.UTF8.GetString(query.Span)]);

    protected override void Save(IBufferWriter<byte> state) => state.Write(JsonSerializer.SerializeToUtf8Bytes(_values));

    protected override void Load(ReadOnlyMemory<byte> state) =>
        _values = JsonSerializer.Deserialize<Dictionary<string, byte[]>>(state.Span)!;
}
