using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>A state of some bytes. A command replaces them, and a query returns their SHA-256.</summary>
internal sealed class BlobMachine(byte[] state) : SimpleStateMachine
{
    private byte[] _state = state;

    /// <summary>Returns bytes that cannot be compressed.</summary>
    public static byte[] Noise(int length)
    {
        byte[] bytes = new byte[length];
        Span<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes.AsSpan());
        for (int i = 0; i < words.Length; i++)
        {
            words[i] = Prng.Hash((ulong)length, (ulong)i);
        }

        return bytes;
    }

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _state = entry.Payload.ToArray();

    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => result.Write(SHA256.HashData(_state));

    protected override void Save(IBufferWriter<byte> state) => state.Write(_state);

    protected override void Load(ReadOnlyMemory<byte> state) => _state = state.ToArray();
}
