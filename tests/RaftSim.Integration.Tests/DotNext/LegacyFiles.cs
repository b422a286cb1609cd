using System.IO.Hashing;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Edits a data directory in the format of releases up to 0.5.0.</summary>
internal sealed class LegacyFiles(string directory)
{
    private const int SlotBytes = 64;
    private const int TermOffset = 29;

    // Beyond the payloads of every stored directory.
    private long _nextAddress = 100_000;

    public string Root => Path.Combine(directory, "dotnext");

    public string Log => Path.Combine(Root, "log");

    /// <summary>Sets a number in the header of a snapshot or a checkpoint, and corrects the checksum.</summary>
    public static void EditHeader(Span<byte> header, int offset, long value)
    {
        Bytes(value).CopyTo(header[offset..]);
        header[12..16].Clear();
        BitConverter.GetBytes(Crc32C.Compute(header)).CopyTo(header[12..]);
    }

    /// <summary>Gives the only snapshot, which is of term 1, the term 5, as if a later leader had sent it.</summary>
    public void RaiseSnapshotTerm()
    {
        string snapshot = Assert.Single(Directory.GetFiles(Path.Combine(directory, "server"), "*1.snap"));
        byte[] bytes = File.ReadAllBytes(snapshot);
        EditHeader(bytes.AsSpan(0, 512), offset: 72, value: 5);
        File.Delete(snapshot);
        File.WriteAllBytes(snapshot.Replace("1.snap", "5.snap", StringComparison.Ordinal), bytes);
    }

    /// <summary>Reads the directory as the tools do, in either format.</summary>
    public OfflineLog Read()
    {
        using DataFolder server = DataFolder.OpenToRead(Path.Combine(directory, "server"));
        return new(directory, server.ReadPaged(static _ => { }));
    }

    public void Migrate()
    {
        using DataFolder server = DataFolder.OpenToAppend(Path.Combine(directory, "server"));
        LogMigration.Run(directory, server, NullLogger.Instance);
    }

    public void SetMembers(long version, params string[] names) =>
        File.WriteAllBytes(Path.Combine(Root, "members"), [.. Bytes(version), .. MemberList.Of(names).Bytes.Span]);

    public void SetTerm(long term) => Write("state", TermOffset, Bytes(term));

    public void SetCheckpoint(long commit, long last) => Write("checkpoint", 0, [1, 0, 0, 0, .. Bytes(commit, last)]);

    public void SetReplacing(long from) => Write("replacing", 0, Bytes(from));

    /// <summary>Writes copies of an entry to a range of indexes. The checkpoint stays.</summary>
    public void WriteEntries(long first, long last, long term, LogEntry entry)
    {
        for (long index = first; index <= last; index++)
        {
            WriteSlot(index, term, _nextAddress, entry.Payload.Span, entry.Kind);
            WritePayload(_nextAddress, entry.Payload.Span);
            _nextAddress += entry.Payload.Length;
        }
    }

    public void WriteSlot(long index, long term, long address, ReadOnlySpan<byte> payload, EntryKind kind = EntryKind.Noop)
    {
        byte[] slot = [.. Bytes(term, payload.Length, address), 1, 0, 0, 0, (byte)kind, 0, 0, 0];
        byte[] covered = [.. payload, .. slot];
        (long page, long position) = Math.DivRem(index, StoredEntries.EntriesPerPage);
        Write($"metadata/{page}", position * SlotBytes, [.. slot, .. Crc32.Hash(covered)]);
    }

    public void WritePayload(long address, ReadOnlySpan<byte> payload)
    {
        while (!payload.IsEmpty)
        {
            (long page, long offset) = Math.DivRem(address, StoredEntries.DataPageBytes);
            int count = (int)Math.Min(payload.Length, StoredEntries.DataPageBytes - offset);
            Write($"data/{page}", offset, payload[..count]);
            payload = payload[count..];
            address += count;
        }
    }

    private static byte[] Bytes(params long[] numbers) => [.. numbers.SelectMany(BitConverter.GetBytes)];

    private void Write(string file, long offset, ReadOnlySpan<byte> bytes)
    {
        string path = Path.Combine(Log, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        using FileStream stream = new(path, FileMode.OpenOrCreate);
        stream.Position = offset;
        stream.Write(bytes);
    }
}
