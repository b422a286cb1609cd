using Microsoft.Win32.SafeHandles;

namespace RaftSim.Simulation.Directories;

/// <summary>A point-in-time copy of a real directory: what a process killed at that moment leaves behind.</summary>
internal sealed class DirectoryImage
{
    // Windows HRESULTs for a file that is open without sharing, and for one with a locked range.
    private const int SharingViolation = unchecked((int)0x8007_0020), LockViolation = unchecked((int)0x8007_0021);

    // An append may consist of many writes, so a crash inside it is weighted higher than one between two files.
    private const int TearsPerAppend = 4;

    private readonly SortedDictionary<string, byte[]> _files;

    private DirectoryImage(SortedDictionary<string, byte[]> files, string[] subdirectories)
    {
        _files = files;
        Subdirectories = subdirectories;
    }

    /// <summary>The subdirectories, by relative path.</summary>
    public string[] Subdirectories { get; }

    /// <summary>
    /// Reads a directory. Returns <see langword="null"/> if a file is unreadable on Windows because it is open without sharing.
    /// </summary>
    public static DirectoryImage? Of(string directory)
    {
        SortedDictionary<string, byte[]> files = new(StringComparer.Ordinal);
        foreach (string path in Directory.GetFiles(directory, "*", SearchOption.AllDirectories))
        {
            try
            {
                if (!IsSqliteSharedMemory(path) && TryRead(path) is { } content)
                {
                    files.Add(Path.GetRelativePath(directory, path), content);
                }
            }
            catch (IOException e) when (e.HResult is SharingViolation or LockViolation)
            {
                return null;
            }
        }

        IEnumerable<string> inner = Directory.GetDirectories(directory, "*", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(directory, path));
        return new(files, [.. inner.Order(StringComparer.Ordinal)]);
    }

    /// <summary>Replaces everything in a directory.</summary>
    public void WriteTo(string directory)
    {
        Directory.Delete(directory, recursive: true);
        foreach (string inner in Subdirectories.Append(""))
        {
            Directory.CreateDirectory(Path.Combine(directory, inner));
        }

        foreach ((string name, byte[] content) in _files)
        {
            File.WriteAllBytes(Path.Combine(directory, name), content);
        }
    }

    /// <summary>Returns the files that differ in a later image.</summary>
    public string[] ChangedIn(DirectoryImage later)
    {
        return [.. _files.Keys.Union(later._files.Keys, StringComparer.Ordinal).Where(name => !IsUnchanged(name))];

        bool IsUnchanged(string name) =>
            Content(name) is { } old && later.Content(name) is { } now && old.AsSpan().SequenceEqual(now);
    }

    /// <summary>
    /// Returns an intermediate state between this image and a later one, or the later image itself. Only states that the two
    /// images and the order of the changes fully determine are candidates, because a correct program might never produce any
    /// other.
    /// </summary>
    /// <param name="later">The later image.</param>
    /// <param name="changes">What happened in between, in order.</param>
    /// <param name="random">Chooses the state.</param>
    public DirectoryImage RandomStateBetween(DirectoryImage later, IReadOnlyList<FileChange> changes, Prng random)
    {
        string[] changed = ChangedIn(later);
        FileChange[] steps = [.. changes.Where(static step => !IsSqliteSharedMemory(step.Name))];
        if (!Subdirectories.SequenceEqual(later.Subdirectories, StringComparer.Ordinal)
            || changed.Except(steps.Select(static step => step.Name), StringComparer.Ordinal).Any())
        {
            return later;
        }

        List<DirectoryImage> states = [later];
        for (int next = 0; next < steps.Length; next++)
        {
            if (StateBefore(later, steps, next) is not { } untorn)
            {
                continue;
            }

            // The state before the first step is skipped: any other crash already produces it.
            if (next > 0)
            {
                states.Add(untorn);
            }

            if (Appended(later, steps, next) is not (int oldLength, byte[] content))
            {
                continue;
            }

            for (int i = 0; i < TearsPerAppend; i++)
            {
                DirectoryImage torn = new(new(untorn._files, StringComparer.Ordinal), Subdirectories);
                int tornLength = oldLength + (int)random.Below((ulong)(content.Length - oldLength));
                torn._files[steps[next].Name] = content[..tornLength];
                states.Add(torn);
            }
        }

        return states[(int)random.Below((ulong)states.Count)];
    }

    // SQLite maps this file into memory, and builds it again when it opens a database that no process has open.
    private static bool IsSqliteSharedMemory(string name) => name.EndsWith("-shm", StringComparison.Ordinal);

    // A state machine may lock its files against other readers in .NET, or delete some on a background thread.
    private static byte[]? TryRead(string path)
    {
        try
        {
            // A file that only serves as a lock need not be opened.
            if (new FileInfo(path).Length == 0)
            {
                return [];
            }

            using SafeFileHandle file = OperatingSystem.IsLinux() || OperatingSystem.IsMacOS()
                ? LinuxInterop.OpenIgnoringLocks(path)
                : File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            using FileStream stream = new(file, FileAccess.Read, bufferSize: 0);
            byte[] content = new byte[stream.Length];
            int length = stream.ReadAtLeast(content, content.Length, throwOnEndOfStream: false);
            return length == content.Length ? content : content[..length];
        }
        catch (IOException) when (!File.Exists(path))
        {
            return null;
        }
    }

    // Returns the state before a step; null if it is unknown, because a file changes both before and after that moment.
    private DirectoryImage? StateBefore(DirectoryImage later, FileChange[] steps, int next)
    {
        if (next > 0 && steps[next - 1].Kind == FileChangeKind.RenamedFrom)
        {
            return null;
        }

        SortedDictionary<string, byte[]> files = new(_files, StringComparer.Ordinal);
        foreach (FileChange last in steps[..next].Reverse().DistinctBy(static step => step.Name, StringComparer.Ordinal))
        {
            bool changesAgain = steps[next..].Any(step => step.Affects(last.Name));
            if (last.Kind is FileChangeKind.Deleted or FileChangeKind.RenamedFrom)
            {
                files.Remove(last.Name);
            }
            else if (!changesAgain && later.Content(last.Name) is { } content)
            {
                files[last.Name] = content;
            }
            else if (last.Kind == FileChangeKind.Created)
            {
                files[last.Name] = [];
            }
            else
            {
                return null;
            }
        }

        return new(files, Subdirectories);
    }

    // Returns the old length and the new content of a file, if a step is its only change and has only made it longer.
    private (int Old, byte[] Now)? Appended(DirectoryImage later, FileChange[] steps, int at)
    {
        string name = steps[at].Name;
        bool isOnlyWrite = steps[at].Kind == FileChangeKind.Written && steps.Count(step => step.Affects(name)) == 1;
        if (!isOnlyWrite || Content(name) is not { } old || later.Content(name) is not { } now)
        {
            return null;
        }

        return now.Length > old.Length && now.AsSpan().StartsWith(old) ? (old.Length, now) : null;
    }

    private byte[]? Content(string name) => _files.GetValueOrDefault(name);
}
