using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Reads the small files of the log, which are empty until their first write, and then keep their length.</summary>
internal static class FixedSizeFile
{
    /// <summary>Returns the content, which may be empty. Throws if the file has any other length.</summary>
    public static byte[] Read(string file, int bytes) =>
        SizeLimitedInput.TryRead(file, bytes) is { } content && (content.Length == 0 || content.Length == bytes)
            ? content
            : throw Corruption.Of(file, $"it has {new FileInfo(file).Length} bytes instead of {bytes}");
}
