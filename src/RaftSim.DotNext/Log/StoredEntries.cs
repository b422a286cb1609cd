using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using Microsoft.Win32.SafeHandles;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Checks the entries in the files of DotNext's log before DotNext opens them.</summary>
/// <param name="path">The folder of the log.</param>
internal sealed class StoredEntries(string path)
{
    /// <summary>The file with the version 1 of its format, the commit index and the last index.</summary>
    public const string Checkpoint = "checkpoint";

    /// <summary>The folder of pages with a slot for each index: term, length, address, kind and checksum.</summary>
    public const string Metadata = "metadata";

    /// <summary>The folder of pages with the contents of the entries, in the order in which they were written.</summary>
    public const string Data = "data";

    /// <summary>The size of a file in <see cref="Metadata"/>.</summary>
    public const int MetadataPageBytes = 4_096;

    /// <summary>The size of a file in <see cref="Data"/>.</summary>
    public const int DataPageBytes = 4 << 20;

    /// <summary>The number of slots in a file of <see cref="Metadata"/>.</summary>
    public const int EntriesPerPage = MetadataPageBytes / SlotBytes;

    private const int SlotBytes = 64;
    private const int ChecksumOffset = 32;
    private const int CheckpointBytes = 20;
    private const int CommitOffset = 4;
    private const int LastOffset = 12;

    // The page that was read last from each folder.
    private readonly Dictionary<string, (long Page, byte[] Bytes)> _pages = new(StringComparer.Ordinal);

    /// <summary>
    /// Ends the log before what a crash has left of a replacement. Returns the term of the last entry and the address after
    /// it. Throws <see cref="ServerFailedException"/> for other damage, because the entry may have been acknowledged.
    /// </summary>
    /// <param name="snapshot">The end of the server's latest snapshot. Earlier entries are not needed.</param>
    /// <param name="replacing">
    /// The index from which entries were being replaced; 0 if none were, <see langword="null"/> if that is not known.
    /// </param>
    public (long Term, long Address) Recover(LogPosition snapshot, long? replacing)
    {
        string file = Path.Combine(path, Checkpoint);
        byte[] checkpoint = File.ReadAllBytes(file);
        if (checkpoint.Length > 0 && (checkpoint.Length != CheckpointBytes || checkpoint is not [1, 0, 0, 0, ..]))
        {
            throw Damaged(file);
        }

        long start = (long)snapshot.Index.Value;
        long commit = Math.Max(start, checkpoint.Length > 0 ? NumberAt(checkpoint, CommitOffset) : 0);
        long stored = Math.Max(commit, checkpoint.Length > 0 ? NumberAt(checkpoint, LastOffset) : 0);
        long kept = replacing > 0 ? Math.Clamp(replacing.Value - 1, commit, stored) : stored;
        long last = CheckThrough(snapshot, commit, kept, mayBeReplacement: replacing is null);
        if (last < stored)
        {
            BinaryPrimitives.WriteInt64LittleEndian(checkpoint.AsSpan(LastOffset), last);
            using SafeFileHandle handle = File.OpenHandle(file, FileMode.Open, FileAccess.Write);
            RandomAccess.Write(handle, checkpoint, 0);
            FileSync.Sync(handle, file);
        }

        Slot slot = SlotOf(last);
        return (last > start ? slot.Term : (long)snapshot.Term.Value, slot.End);
    }

    private static long NumberAt(ReadOnlySpan<byte> bytes, int offset) => BinaryPrimitives.ReadInt64LittleEndian(bytes[offset..]);

    private static ServerFailedException Damaged(string what) =>
        new($"{what} is damaged. Empty the whole data folder, so that this server joins as a new one");

    // Returns the last index to keep. Earlier releases did not record a replacement, so it is also recognized by its traces:
    // the contents of new entries follow those of all old ones, and terms never decrease in a log.
    private long CheckThrough(LogPosition snapshot, long commit, long last, bool mayBeReplacement)
    {
        long start = (long)snapshot.Index.Value;
        long term = (long)snapshot.Term.Value;
        long end = SlotOf(start).End;
        bool isReplacement = false;
        for (long index = start + 1; index <= last; index++)
        {
            Slot slot = SlotOf(index);

            // The slot at the end of a snapshot from the leader was never written, or belongs to another entry.
            bool follows = index > start + 1 || SlotOf(start).Term == term;
            isReplacement |= mayBeReplacement && index > commit && follows && slot.Address > end;
            if (!IsIntact(slot))
            {
                return isReplacement ? index - 1 : throw Damaged($"entry {index} of the log in {path}");
            }

            if (index > commit && (slot.Term < term || (index > start + 1 && slot.Address < end)))
            {
                return index - 1;
            }

            (term, end) = (slot.Term, slot.End);
        }

        return last;
    }

    private bool IsIntact(Slot slot)
    {
        if (slot.Address < 0 || slot.Length is < 0 or > Limits.MessageBytesMax || slot.End < 0)
        {
            return false;
        }

        Crc32 checksum = new();
        for (long at = slot.Address; at < slot.End;)
        {
            int offset = (int)(at % DataPageBytes);
            int count = (int)Math.Min(slot.End - at, DataPageBytes - offset);
            checksum.Append(PageOf(Data, at / DataPageBytes, DataPageBytes).AsSpan(offset, count));
            at += count;
        }

        checksum.Append(slot.Bytes.Span[..ChecksumOffset]);
        return checksum.GetCurrentHashAsUInt32() == BinaryPrimitives.ReadUInt32LittleEndian(slot.Bytes.Span[ChecksumOffset..]);
    }

    private Slot SlotOf(long index) => new(
        PageOf(Metadata, index / EntriesPerPage, MetadataPageBytes).AsMemory((int)(index % EntriesPerPage) * SlotBytes));

    // What is missing reads as zeros.
    private byte[] PageOf(string kind, long page, int size)
    {
        if (_pages.TryGetValue(kind, out (long Page, byte[] Bytes) read) && read.Page == page)
        {
            return read.Bytes;
        }

        string file = Path.Combine(path, kind, page.ToString(CultureInfo.InvariantCulture));

        // Slots keep their page, but nothing keeps the large one with contents.
        byte[] bytes = kind is Data && read.Bytes is not null ? read.Bytes : new byte[size];
        using Stream content = File.Exists(file) ? File.OpenRead(file) : Stream.Null;
        bytes.AsSpan(content.ReadAtLeast(bytes, size, throwOnEndOfStream: false)).Clear();
        _pages[kind] = (page, bytes);
        return bytes;
    }

    private readonly record struct Slot(ReadOnlyMemory<byte> Bytes)
    {
        public long Term => NumberAt(Bytes.Span, 0);

        public long Length => NumberAt(Bytes.Span, 8);

        public long Address => NumberAt(Bytes.Span, 16);

        public long End => Address + Length;
    }
}
