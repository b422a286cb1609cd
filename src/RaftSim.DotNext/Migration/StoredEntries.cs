using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Validates and reads the entries in DotNext's log files.</summary>
/// <param name="path">The log directory.</param>
internal sealed class StoredEntries(string path)
{
    /// <summary>The file that holds its format version (1), the commit index and the last index.</summary>
    public const string Checkpoint = "checkpoint";

    /// <summary>The directory of pages with a slot for each index: term, length, address, kind and checksum.</summary>
    public const string Metadata = "metadata";

    /// <summary>The directory of pages with the entry payloads, in write order.</summary>
    public const string Data = "data";

    /// <summary>The size of a file in <see cref="Metadata"/>.</summary>
    public const int MetadataPageBytes = 4_096;

    /// <summary>The size of a file in <see cref="Data"/>.</summary>
    public const int DataPageBytes = 4 << 20;

    /// <summary>The number of slots in a file of <see cref="Metadata"/>.</summary>
    public const int EntriesPerPage = MetadataPageBytes / SlotBytes;

    private const int SlotBytes = 64;
    private const int FlagsOffset = 24;
    private const int KindOffset = 28;
    private const int ChecksumOffset = 32;
    private const byte HasKindFlag = 1;
    private const byte MemberListFlag = 2;
    private const int CheckpointBytes = 20;
    private const int CommitOffset = 4;
    private const int LastOffset = 12;

    // Caches the most recently read page of each directory.
    private readonly Dictionary<string, (long Page, byte[] Bytes)> _pages = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the commit index, the last index before a replacement that a crash interrupted, and the last index in the files.
    /// Throws <see cref="ServerFailedException"/> for any other corruption, because the entry may have been acknowledged.
    /// </summary>
    /// <param name="snapshot">The last position of the server's latest snapshot. Earlier entries are not needed.</param>
    /// <param name="replacing">
    /// The index from which entries were being replaced; 0 if none were, <see langword="null"/> if that is not known.
    /// </param>
    public (long Commit, long Last, long Stored) Check(LogPosition snapshot, long? replacing)
    {
        (long commit, long stored) = ReadCheckpoint();
        commit = Math.Max(commit, (long)snapshot.Index.Value);
        stored = Math.Max(stored, commit);
        long kept = replacing > 0 ? Math.Clamp(replacing.Value - 1, commit, stored) : stored;
        return (commit, CheckThrough(snapshot, commit, kept, mayBeReplacement: replacing is null), stored);
    }

    /// <summary>Returns the commit index and the last index that DotNext has made durable.</summary>
    public (long Commit, long Last) ReadCheckpoint()
    {
        string file = Path.Combine(path, Checkpoint);
        (long commit, long last) = FixedSizeFile.Read(file, CheckpointBytes) switch
        {
            [] => default,
            [1, 0, 0, 0, ..] all => (Int64At(all, CommitOffset), Int64At(all, LastOffset)),
            _ => throw Corruption.Of(file, "its format version is not 1"),
        };
        return commit >= 0 && commit <= last
            ? (commit, last)
            : throw Corruption.Of(file, $"its commit index {commit} is not between 0 and its last index {last}");
    }

    /// <summary>Throws <see cref="ServerFailedException"/> if a page is too large for DotNext to map.</summary>
    public void CheckPageSizes()
    {
        foreach ((string kind, int bytes) in new[] { (Metadata, MetadataPageBytes), (Data, DataPageBytes) })
        {
            if (PagesOf(kind).FirstOrDefault(page => page.File.Length > bytes).File is { } file)
            {
                throw Corruption.Of(file.FullName, $"it has {file.Length} bytes instead of {bytes}");
            }
        }
    }

    /// <summary>Whether the page with the slot of an index exists.</summary>
    public bool HasPageOf(long index) => File.Exists(FileOf(Metadata, index / EntriesPerPage));

    /// <summary>Whether the slot of a position has its term, and was written after that of an earlier index.</summary>
    public bool WasAppendedAfter(long earlier, LogPosition position)
    {
        Slot slot = SlotOf((long)position.Index.Value);
        return slot.Term == (long)position.Term.Value && slot.Address >= SlotOf(earlier).End;
    }

    /// <summary>Returns the term of an entry; 0 if the entry is missing or corrupt.</summary>
    public long IntactTermAt(long index)
    {
        Slot slot = SlotOf(index);
        return IsIntact(slot) ? slot.Term : 0;
    }

    /// <summary>Returns the index of the last intact entry that continues the log beyond an index, or that index.</summary>
    public long FindWrittenEnd(long last)
    {
        Slot next = SlotOf(last + 1);
        while (IsIntact(next) && next.Address >= SlotOf(last).End)
        {
            last++;
            next = SlotOf(last + 1);
        }

        return last;
    }

    /// <summary>
    /// Returns the position after which the files have all entries. It is later than the snapshot if pages were deleted.
    /// </summary>
    /// <remarks>
    /// If its own slot is gone, it gets the term of the next entry. That is either right, or matches no entry of any server.
    /// </remarks>
    /// <param name="snapshot">The last position of the server's latest snapshot.</param>
    /// <param name="currentTerm">The upper bound used as the last term if no entry is left.</param>
    public LogPosition FindStart(LogPosition snapshot, Term currentTerm)
    {
        long last = ReadCheckpoint().Last;
        long snapshotIndex = (long)snapshot.Index.Value;
        long firstSlot = FirstPageOf(Metadata) * EntriesPerPage;
        if (last > snapshotIndex && firstSlot == last + 1)
        {
            return new(new((ulong)last), currentTerm);
        }

        long firstAddress = FirstPageOf(Data) * DataPageBytes;
        long start = Math.Max(firstSlot - 1, snapshotIndex);
        long slotsEnd = PagesOf(Metadata).Select(static page => page.Number + 1L).DefaultIfEmpty().Max() * EntriesPerPage;
        while (start < last && SlotOf(start + 1).Address < firstAddress)
        {
            // A corrupt checkpoint may claim any number of slots beyond the pages.
            start = start < slotsEnd ? start + 1 : last;
        }

        long term = SlotOf(Math.Max(start, firstSlot)).Term;
        bool isAfterSnapshot = start > snapshotIndex && start <= last;
        return isAfterSnapshot && term > 0 ? new(new((ulong)start), new((ulong)term)) : snapshot;
    }

    /// <summary>
    /// Reads an entry that <see cref="Check"/> has accepted. DotNext's internal entries, which are member lists and the empty
    /// first entry of each term, have the kind <see cref="EntryKind.Noop"/>.
    /// </summary>
    public LogEntry Read(long index)
    {
        Slot slot = SlotOf(index);
        byte[] payload = new byte[slot.Length];
        for (long at = slot.Address; at < slot.End;)
        {
            ReadOnlySpan<byte> part = ContentAt(at, slot.End);
            part.CopyTo(payload.AsSpan((int)(at - slot.Address)));
            at += part.Length;
        }

        return new(new((ulong)index), new((ulong)slot.Term), slot.Kind, payload);
    }

    /// <summary>Whether an entry is a DotNext member list.</summary>
    public bool IsMemberList(long index) => SlotOf(index).Has(MemberListFlag);

    private static long Int64At(ReadOnlySpan<byte> bytes, int offset) => BinaryPrimitives.ReadInt64LittleEndian(bytes[offset..]);

    private static ServerFailedException Corrupt(string subject) => new($"{subject} is corrupt. {Corruption.Advice}");

    // Returns the last index to keep. Earlier releases wrote no replacement marker, so a replacement is also inferred from two
    // invariants: the payloads of new entries are stored after all old ones, and terms never decrease in a log.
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
                return isReplacement ? index - 1 : throw Corrupt($"entry {index} of the log in {path}");
            }

            bool isStoredBeforePrevious = index > start + 1 && slot.Address < end;
            if (index > commit && (slot.Term < term || isStoredBeforePrevious))
            {
                return index - 1;
            }

            term = slot.Term;
            end = slot.End;
        }

        return last;
    }

    private bool IsIntact(Slot slot)
    {
        if (slot.Address < 0 || slot.Length is < 0 or > Limits.MessageBytesMax || slot.End < 0
            || slot.Kind > EntryKind.Configuration)
        {
            return false;
        }

        Crc32 checksum = new();
        for (long at = slot.Address; at < slot.End;)
        {
            ReadOnlySpan<byte> part = ContentAt(at, slot.End);
            checksum.Append(part);
            at += part.Length;
        }

        checksum.Append(slot.Bytes.Span[..ChecksumOffset]);
        return checksum.GetCurrentHashAsUInt32() == BinaryPrimitives.ReadUInt32LittleEndian(slot.Bytes.Span[ChecksumOffset..]);
    }

    // Returns the part of a range that is in the page of its first byte.
    private ReadOnlySpan<byte> ContentAt(long address, long end)
    {
        int offset = (int)(address % DataPageBytes);
        int count = (int)Math.Min(end - address, DataPageBytes - offset);
        return PageOf(Data, address / DataPageBytes, DataPageBytes).AsSpan(offset, count);
    }

    private long FirstPageOf(string kind) => PagesOf(kind).Min(static page => (uint?)page.Number) ?? 0;

    private IEnumerable<(uint Number, FileInfo File)> PagesOf(string kind)
    {
        foreach (FileInfo file in new DirectoryInfo(Path.Combine(path, kind)).EnumerateFiles())
        {
            if (uint.TryParse(file.Name, CultureInfo.InvariantCulture, out uint number))
            {
                yield return (number, file);
            }
        }
    }

    private string FileOf(string kind, long page) => Path.Combine(path, kind, page.ToString(CultureInfo.InvariantCulture));

    private Slot SlotOf(long index) => new(
        PageOf(Metadata, index / EntriesPerPage, MetadataPageBytes).AsMemory((int)(index % EntriesPerPage) * SlotBytes));

    // Missing files and missing bytes read as zeros.
    private byte[] PageOf(string kind, long page, int size)
    {
        if (_pages.TryGetValue(kind, out (long Page, byte[] Bytes) cached) && cached.Page == page)
        {
            return cached.Bytes;
        }

        string file = FileOf(kind, page);

        // Slots reference their metadata page, so only the buffer of the large data page can be reused.
        byte[] bytes = kind is Data && cached.Bytes is not null ? cached.Bytes : new byte[size];
        using Stream content = File.Exists(file) ? File.OpenRead(file) : Stream.Null;
        int read = content.ReadAtLeast(bytes, size, throwOnEndOfStream: false);
        bytes.AsSpan(read).Clear();
        _pages[kind] = (page, bytes);
        return bytes;
    }

    private readonly record struct Slot(ReadOnlyMemory<byte> Bytes)
    {
        public long Term => Int64At(Bytes.Span, 0);

        public long Length => Int64At(Bytes.Span, 8);

        public long Address => Int64At(Bytes.Span, 16);

        public long End => Address + Length;

        public EntryKind Kind => Has(HasKindFlag) ? (EntryKind)Bytes.Span[KindOffset] : EntryKind.Noop;

        public bool Has(byte flag) => (Bytes.Span[FlagsOffset] & flag) != 0;
    }
}
