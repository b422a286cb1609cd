using System.Runtime.InteropServices;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Creates payloads that all differ, so that one cannot pass for another.</summary>
internal sealed class Payloads
{
    private const int Entries = 16;

    private readonly Prng _prng = new(1);

    public Memory<byte> Bytes(int count)
    {
        byte[] bytes = new byte[count + sizeof(ulong)];
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(bytes.AsSpan()))
        {
            word = _prng.NextUInt64();
        }

        return bytes.AsMemory(0, count);
    }

    /// <summary>Creates an Append whose entries have this many bytes together.</summary>
    public ServerMessage Append(int bytes) => AppendOf(Bytes(bytes));

    /// <summary>Creates an Append with which an envelope has this encoded length.</summary>
    public ServerMessage AppendFilling(Envelope envelope, int encodedBytes)
    {
        Memory<byte> bytes = Bytes(encodedBytes);
        int length = encodedBytes / 2;

        // The second pass corrects for length prefixes that grew in the first.
        for (int pass = 0; pass < 2; pass++)
        {
            length += encodedBytes - MessageLedger.EncodedLength(envelope with { Message = AppendOf(bytes[..length]) });
        }

        return AppendOf(bytes[..length]);
    }

    private static ServerMessage AppendOf(Memory<byte> bytes) => ServerMessage.Of(new RaftMessage
    {
        Kind = RaftMessageKind.Append,
        From = new("leader"),
        To = new("follower"),
        Term = new(1),
        Entries = Enumerable.Range(0, Entries)
            .Select(i => bytes[(bytes.Length * i / Entries)..(bytes.Length * (i + 1) / Entries)])
            .Select(static (payload, i) => new LogEntry(new((ulong)i + 1), new(1), EntryKind.Command, payload))
            .ToArray(),
    });
}
