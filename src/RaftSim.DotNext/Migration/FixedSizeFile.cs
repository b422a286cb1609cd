namespace RaftSim.DotNext;

/// <summary>Reads the small files of the log, which are empty until their first write, and then keep their length.</summary>
internal static class FixedSizeFile
{
    /// <summary>Returns the content, which may be empty. Throws without reading if the file has any other length.</summary>
    public static byte[] Read(string file, int bytes)
    {
        long length = new FileInfo(file).Length;
        return length == 0 || length == bytes
            ? File.ReadAllBytes(file)
            : throw Corruption.Of(file, $"it has {length} bytes instead of {bytes}");
    }
}
