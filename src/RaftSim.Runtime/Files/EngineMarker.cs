using System.Buffers.Binary;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A marker file that assigns a data directory to an engine other than the built-in one. It is a log segment header with a format
/// version that the built-in engine does not support, so that earlier releases also reject the directory.
/// </summary>
internal static class EngineMarker
{
    /// <summary>
    /// The subdirectory of a marked directory that holds the server's own log, its snapshots and the lock file.
    /// </summary>
    public const string ServerDirectory = "server";

    /// <summary>The name of the marker, which is that of a log's first segment.</summary>
    public const string FileName = "log-0000000000000001.seg";

    private const int FileBytes = 1024;
    private const uint Version = 1000;
    private const int VersionOffset = 8;
    private const int NameOffset = 16;

    // The same as in docs/internals/STORAGE.md.
    private static ReadOnlySpan<byte> Magic => "RTSIMLOG"u8;

    /// <summary>
    /// Returns the engine named in a directory's marker; <see langword="null"/> if there is no marker. Throws
    /// <see cref="DataFolderException"/> if access is denied, because the engine is then unknown.
    /// </summary>
    public static string? Read(string directory)
    {
        string path = Path.Combine(directory, FileName);
        Span<byte> header = stackalloc byte[FileBytes];
        try
        {
            using FileStream file = File.OpenRead(path);
            int length = file.ReadAtLeast(header, FileBytes, throwOnEndOfStream: false);
            bool isMarker = length == FileBytes && header.StartsWith(Magic)
                && BinaryPrimitives.ReadUInt32LittleEndian(header[VersionOffset..]) == Version;
            return isMarker ? Encoding.UTF8.GetString(header[NameOffset..]).TrimEnd('\0') : null;
        }
        catch (UnauthorizedAccessException e) when (!Directory.Exists(path))
        {
            throw DataFolderException.Unusable(Path.GetFullPath(directory), e);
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
    /// <param name="directory">The data directory.</param>
    /// <param name="isServer">Whether a server opens it, which unlike a tool has a setting for the engine.</param>
    public static void RequireNone(string directory, bool isServer = false)
    {
        if (Read(directory) is { } engine)
        {
            throw new DataFolderException(
                directory, $"belongs to the engine {engine}, not to the built-in one{(isServer ? AdviceFor(engine) : "")}");
        }
    }

    /// <summary>
    /// Writes the marker for an engine, or verifies the existing one. Throws <see cref="DataFolderException"/> if the directory
    /// belongs to another engine.
    /// </summary>
    public static void Claim(string directory, string engine)
    {
        string? found = Read(directory);
        bool hasBuiltInLog =
            found is null && Directory.Exists(directory) && Directory.EnumerateFiles(directory, "log-*.seg").Any();
        bool hasOtherMarker = found is not null && !string.Equals(found, engine, StringComparison.Ordinal);
        if (hasBuiltInLog || hasOtherMarker)
        {
            string owner = hasBuiltInLog ? "the built-in engine" : $"the engine {found}";
            throw new DataFolderException(
                directory, $"belongs to {owner}, not to the engine {engine}" + AdviceFor(found ?? "builtin"));
        }

        if (found is null)
        {
            Write(directory, engine);
        }
    }

    private static string AdviceFor(string owner) =>
        $"; to keep its data, use that Engine (--engine {owner}); to start without it, use another {SettingNames.DataFolder}";

    private static void Write(string directory, string engine)
    {
        byte[] header = new byte[FileBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(VersionOffset), Version);
        Encoding.UTF8.GetBytes(engine, header.AsSpan(NameOffset));
        string path = Path.Combine(directory, FileName);
        try
        {
            PrivateFiles.CreateDirectory(directory);
            string tempPath = path + ".tmp";
            using (FileStream file = PrivateFiles.Create(tempPath))
            {
                file.Write(header);
                file.Flush();
                FileSync.Sync(file.SafeFileHandle, tempPath);
            }

            FileMove.Move(tempPath, path);
            FileSync.SyncDirectory(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            throw DataFolderException.Unusable(directory, e);
        }
    }
}
