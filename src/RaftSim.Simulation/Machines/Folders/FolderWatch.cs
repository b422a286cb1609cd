using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Simulation.Folders;

/// <summary>
/// Watches a real directory to find the intermediate states that some code takes it through. On Linux, inotify gives the order
/// of the changes without a thread or a clock. Elsewhere the order is known only if a single file changes.
/// </summary>
internal sealed class FolderWatch : IDisposable
{
    // Event masks from inotify(7), and the size of the event header that precedes the name.
    private const uint Modify = 0x2, MovedFrom = 0x40, MovedTo = 0x80, Create = 0x100, Delete = 0x200;
    private const uint UnlessUnlinked = 0x400_0000;
    private const uint Events = Modify | MovedFrom | MovedTo | Create | Delete | UnlessUnlinked;
    private const int HeaderBytes = 16;

    private readonly string _folder;
    private readonly FolderImage? _before;
    private readonly SafeFileHandle? _queue;
    private readonly SortedDictionary<int, string> _watched = [];
    private readonly byte[] _buffer = new byte[16 << 10];

    public FolderWatch(string folder)
    {
        _folder = folder;
        _before = FolderImage.Of(folder);
        if (OperatingSystem.IsLinux())
        {
            _queue = Linux.NewQueue();
            foreach (string inner in _before!.Folders.Append(""))
            {
                _watched[Linux.Watch(_queue, Path.Combine(folder, inner), Events)] = inner;
            }
        }
    }

    /// <summary>
    /// Returns a random state that the directory had while watched; <see langword="null"/> if nothing has changed, or if it
    /// cannot be read.
    /// </summary>
    public FolderImage? Interrupt(Prng random) =>
        _before is not null && FolderImage.Of(_folder) is { } after && _before.ChangedIn(after).Length > 0
            ? _before.Between(after, ChangesUntil(after), random)
            : null;

    /// <summary>Returns the changes that are known to have led to the current state. Each is returned only once.</summary>
    public IReadOnlyList<FileChange> ChangesUntil(FolderImage after) => _queue is null
        ? [.. _before!.ChangedIn(after).Take(1).Select(static name => new FileChange(name, FileChangeKind.Written))]
        : ReadChanges(_queue) ?? [];

    public void Dispose() => _queue?.Dispose();

    // Returns null if events were lost, or if one does not concern a file.
    private List<FileChange>? ReadChanges(SafeFileHandle queue)
    {
        List<FileChange> changes = [];
        bool isKnown = true;
        while (Linux.ReadWaiting(queue, _buffer) is > 0 and int length)
        {
            for (ReadOnlySpan<byte> rest = _buffer.AsSpan(0, length); !rest.IsEmpty;)
            {
                int nameBytes = MemoryMarshal.Read<int>(rest[12..]);
                string name = Encoding.UTF8.GetString(rest.Slice(HeaderBytes, nameBytes).TrimEnd((byte)0));
                if (KindOf(MemoryMarshal.Read<uint>(rest[4..])) is not { } kind)
                {
                    isKnown = false;
                }
                else if (new FileChange(Path.Combine(_watched[MemoryMarshal.Read<int>(rest)], name), kind) is var change
                    && (changes.Count == 0 || changes[^1] != change))
                {
                    changes.Add(change);
                }

                rest = rest[(HeaderBytes + nameBytes)..];
            }
        }

        return isKnown ? changes : null;
    }

    private static FileChangeKind? KindOf(uint events) => events switch
    {
        Modify => FileChangeKind.Written,
        MovedFrom => FileChangeKind.RenamedAway,
        MovedTo => FileChangeKind.Renamed,
        Create => FileChangeKind.Created,
        Delete => FileChangeKind.Deleted,
        _ => null,
    };
}
