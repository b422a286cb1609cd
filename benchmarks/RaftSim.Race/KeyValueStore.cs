using System.Buffers;
using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.Race;

/// <summary>Keeps a value for each key.</summary>
internal sealed class KeyValueStore : IStateMachine
{
    private Dictionary<string, byte[]> _values = new(StringComparer.Ordinal);

    /// <summary>Makes the command that sets a value.</summary>
    public static byte[] Put(byte[] key, byte[] value) => [(byte)key.Length, .. key, .. value];

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        ReadOnlySpan<byte> command = entry.Payload.Span;
        string key = System.Text.Encoding.UTF8.GetString(command.Slice(1, command[0]));
        _values[key] = command[(1 + command[0])..].ToArray();
    }

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        result.Write(_values[System.Text.Encoding.UTF8.GetString(query.Span)]);

    public ISnapshotSource Capture() => ByteSnapshot.Of(JsonSerializer.SerializeToUtf8Bytes(_values));

    public ISnapshotSink BeginRestore() => ByteSnapshot.Into(
        state => JsonSerializer.Deserialize<Dictionary<string, byte[]>>(state.Span)!,
        values => _values = values);
}
