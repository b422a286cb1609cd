using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>
/// Preallocates files in the way that makes later writes cheapest. Writing zeros doubles the bytes written to disk. With
/// <c>fallocate</c>, every sync must also write metadata. So files with small writes are zero-filled, and files with large writes
/// use <c>fallocate</c>.
/// </summary>
internal sealed partial class Preallocator
{
    /// <summary>The mean write size from which <c>fallocate</c> is used instead of zero-filling.</summary>
    public const int LargeWriteBytes = 32 << 10;

    private static readonly byte[] Zeros = new byte[256 << 10];

    // The file that was extended last, and the writes to it since then.
    private FileId _file;
    private long _writes;
    private long _bytes;

    /// <summary>Reserves space up to a length, if the file system can. Tests replace this.</summary>
    public Action<SafeFileHandle, long> Reserve { private get; init; } = ReserveOnLinux;

    /// <summary>Counts a write.</summary>
    public void RecordWrite(FileId file, int bytes)
    {
        if (file == _file)
        {
            _writes++;
            _bytes += bytes;
        }
    }

    /// <summary>Extends a file to <paramref name="length"/> bytes, unless it is that long already.</summary>
    public void Extend(FileId file, SafeFileHandle handle, long length)
    {
        // Also true if there was no write since the last extension: that space was too small for a single write.
        if (file == _file && _bytes >= _writes * LargeWriteBytes)
        {
            Reserve(handle, length);
        }

        _file = file;
        _writes = 0;
        _bytes = 0;
        for (long offset = RandomAccess.GetLength(handle); offset < length;)
        {
            int count = (int)Math.Min(Zeros.Length, length - offset);
            RandomAccess.Write(handle, Zeros.AsSpan(0, count), offset);
            offset += count;
        }
    }

    // Errors are ignored: the rest is then zero-filled, which reports a full disk.
    private static void ReserveOnLinux(SafeFileHandle file, long length)
    {
        long start = RandomAccess.GetLength(file);
        if (OperatingSystem.IsLinux() && Environment.Is64BitProcess && start < length)
        {
            _ = Fallocate(file, 0, start, length - start);
        }
    }

    [LibraryImport("libc", EntryPoint = "fallocate")]
    private static partial int Fallocate(SafeFileHandle file, int mode, long offset, long length);
}
