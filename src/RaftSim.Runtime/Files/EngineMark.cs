using System.Buffers.Binary;
using System.Text;

namespace RaftSim.Runtime;

/// <summary>
/// A marker file that assigns a data directory to an engine other than the built-in one. It is a log segment header with a format
/// version that the built-in engine does not support, so that earlier releases also reject the directory.
/// </summary>
internal static class EngineMark
{
    /// <summary>
    /// The subdirectory of a marked directory that holds the server's own log, its snapshots and the lock file.
    /// </summary>
    public const string ServerFolder = "server";

    private const string FileName = "log-0000000000000001.seg";
    private const int FileBytes = 1024;
    private const uint Version = 1000;
    private const int VersionOffset = 8;
    private const int NameOffset = 16;

    // The same as in docs/STORAGE.md.
    private static ReadOnlySpan<byte> Magic => "RTSIMLOG"u8;

    /// <summary>Returns the engine named in a directory's marker; <see langword="null"/> if there is no marker.</summary>
    public static string? Read(string folder)
    {
        string path = Path.Combine(folder, FileName);
        Span<byte> head = stackalloc byte[FileBytes];
        try
        {
            using FileStream file = File.OpenRead(path);
            int length = file.ReadAtLeast(head, FileBytes, throwOnEndOfStream: false);
            bool isMark = length == FileBytes && head.StartsWith(Magic)
                && BinaryPrimitives.ReadUInt32LittleEndian(head[VersionOffset..]) == Version;
            return isMark ? Encoding.UTF8.GetString(head[NameOffset..]).TrimEnd('\0') : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The error resurfaces when a server opens the directory.
            return null;
        }
    }

    /// <summary>
    /// Throws <see cref="DataFolderException"/> when a directory belongs to an engine other than the built-in one.
    /// </summary>
    public static void RequireNone(string folder)
    {
        if (Read(folder) is { } engine)
        {
            throw new DataFolderException(folder, $"belongs to the engine {engine}, not to the built-in one");
        }
    }

    /// <summary>
    /// Writes the marker for an engine, or verifies the existing one. Throws <see cref="DataFolderException"/> if the directory
    /// belongs to another engine.
    /// </summary>
    public static void Claim(string folder, string engine)
    {
        string? found = Read(folder);
        bool isTaken = found is null && Directory.Exists(folder) && Directory.EnumerateFiles(folder, "log-*.seg").Any();
        if (isTaken || (found is not null && !string.Equals(found, engine, StringComparison.Ordinal)))
        {
            throw new DataFolderException(
                folder, $"belongs to {(isTaken ? "the built-in engine" : $"the engine {found}")}, not to the engine {engine}");
        }

        if (found is null)
        {
            Write(folder, engine);
        }
    }

    private static void Write(string folder, string engine)
    {
        byte[] head = new byte[FileBytes];
        Magic.CopyTo(head);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(VersionOffset), Version);
        Encoding.UTF8.GetBytes(engine, head.AsSpan(NameOffset));
        string path = Path.Combine(folder, FileName);
        try
        {
            PrivateFiles.CreateFolder(folder);
            string unfinished = path + ".tmp";
            using (FileStream file = PrivateFiles.Create(unfinished))
            {
                file.Write(head);
                file.Flush(flushToDisk: true);
            }

            FileMove.Move(unfinished, path);
            FileSync.SyncFolder(folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            throw new DataFolderException(folder, "cannot be used: " + e.Message, e);
        }
    }
}
