using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Simulation.Directories;

/// <summary>
/// Watches a real directory to find the intermediate states that some code takes it through. On Linux, inotify gives the order
/// of the changes without a thread or a clock. Elsewhere the order is known only if a single file changes.
/// </summary>
internal sealed class DirectoryWatcher : IDisposable
{
    // Event masks from inotify(7), and the size of the event header that precedes the name.
    private const uint Modify = 0x2, MovedFrom = 0x40, MovedTo = 0x80, Create = 0x100, Delete = 0x200;
    private const uint ExcludeUnlinked = 0x400_0000;
    private const uint Events = Modify | MovedFrom | MovedTo | Create | Delete | ExcludeUnlinked;
    private const int HeaderBytes = 16;

    private readonly string _directory;
    private readonly DirectoryImage? _before;
    private readonly SafeFileHandle? _inotify;
    private readonly SortedDictionary<int, string> _watched = [];
    private readonly byte[] _buffer = new byte[16 << 10];

    public DirectoryWatcher(string directory)
    {
        _directory = directory;
        _before = DirectoryImage.Of(directory);
        if (OperatingSystem.IsLinux())
        {
            _inotify = LinuxInterop.CreateInotify();
            foreach (string inner in _before!.Subdirectories.Append(""))
            {
                _watched[LinuxInterop.AddWatch(_inotify, Path.Combine(directory, inner), Events)] = inner;
            }
        }
    }

    /// <summary>
    /// Returns a random state that the directory had while watched; <see langword="null"/> if nothing has changed, or if it
    /// cannot be read.
    /// </summary>
    public DirectoryImage? PickCrashState(Prng random) =>
        _before is not null && DirectoryImage.Of(_directory) is { } after && _before.ChangedIn(after).Length > 0
            ? _before.RandomStateBetween(after, ChangesUntil(after), random)
            : null;

    /// <summary>Returns the changes that are known to have led to the current state. Each is returned only once.</summary>
    public IReadOnlyList<FileChange> ChangesUntil(DirectoryImage after) => _inotify is null
        ? [.. _before!.ChangedIn(after).Take(1).Select(static name => new FileChange(name, FileChangeKind.Written))]
        : ReadChanges(_inotify) ?? [];

    public void Dispose() => _inotify?.Dispose();

    // Returns null if events were lost, or if one does not concern a file.
    private List<FileChange>? ReadChanges(SafeFileHandle inotify)
    {
        List<FileChange> changes = [];
        bool isKnown = true;
        while (LinuxInterop.ReadEvents(inotify, _buffer) is > 0 and int length)
        {
            for (ReadOnlySpan<byte> rest = _buffer.AsSpan(0, length); !rest.IsEmpty;)
            {
                int watch = MemoryMarshal.Read<int>(rest);
                uint mask = MemoryMarshal.Read<uint>(rest[4..]);
                int nameBytes = MemoryMarshal.Read<int>(rest[12..]);
                string name = Encoding.UTF8.GetString(rest.Slice(HeaderBytes, nameBytes).TrimEnd((byte)0));
                if (KindOf(mask) is not { } kind)
                {
                    isKnown = false;
                }
                else
                {
                    FileChange change = new(Path.Combine(_watched[watch], name), kind);
                    if (changes.Count == 0 || changes[^1] != change)
                    {
                        changes.Add(change);
                    }
                }

                rest = rest[(HeaderBytes + nameBytes)..];
            }
        }

        return isKnown ? changes : null;
    }

    private static FileChangeKind? KindOf(uint events) => events switch
    {
        Modify => FileChangeKind.Written,
        MovedFrom => FileChangeKind.RenamedFrom,
        MovedTo => FileChangeKind.RenamedTo,
        Create => FileChangeKind.Created,
        Delete => FileChangeKind.Deleted,
        _ => null,
    };
}
