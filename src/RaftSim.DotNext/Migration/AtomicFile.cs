using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Writes a file so that a crash leaves either the old content or the new one.</summary>
internal static class AtomicFile
{
    /// <summary>Replaces or creates a file. That is durable once the caller has synced the directory.</summary>
    public static void Replace(string path, ReadOnlySpan<byte> content)
    {
        string tempFile = path + ".tmp";
        using (FileStream file = PrivateFiles.Create(tempFile))
        {
            file.Write(content);
            file.Flush();
            FileSync.Sync(file.SafeFileHandle, tempFile);
        }

        FileMove.Move(tempFile, path);
    }
}
