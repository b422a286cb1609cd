using System.Text;

#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client.Tls;
#endif

/// <summary>
/// Reads a whole file or stream into memory, up to a limit. It counts the bytes that it reads, because a device or a pipe has
/// no length, and may have no end. The error for larger input names the limit.
/// </summary>
internal static class SizeLimitedInput
{
    /// <summary>The limit of a file that has no smaller one.</summary>
    public const int FileBytesMax = 16 << 20;

    private const int ChunkBytes = 16 << 10;

    /// <summary>Returns the rule that larger input violates. The limit is a whole number of MiB.</summary>
    public static string RuleOf(int bytesMax) => $"must be at most {bytesMax >> 20} MiB";

    /// <summary>Like <see cref="File.ReadAllText(string, Encoding)"/>, but throws above <see cref="FileBytesMax"/>.</summary>
    public static string ReadAllText(string path, Encoding encoding) => Decode(ReadAllBytes(path), encoding);

    /// <summary>Like <see cref="File.ReadAllBytes"/>, but throws above <see cref="FileBytesMax"/>.</summary>
    public static byte[] ReadAllBytes(string path) => TryRead(path, FileBytesMax) ?? throw new IOException(RuleOf(FileBytesMax));

    /// <summary>Returns the text of the bytes. A byte order mark overrides the encoding.</summary>
    public static string Decode(byte[] bytes, Encoding encoding)
    {
        using StreamReader reader = new(new MemoryStream(bytes), encoding);
        return reader.ReadToEnd();
    }

    /// <summary>Returns the content of a file; <see langword="null"/> if it has more bytes than the limit.</summary>
    public static byte[]? TryRead(string path, int bytesMax)
    {
        using FileStream file = File.OpenRead(path);
        return TryRead(file, bytesMax);
    }

    /// <summary>Returns the rest of a stream; <see langword="null"/> if it has more bytes than the limit.</summary>
    public static byte[]? TryRead(Stream stream, int bytesMax)
    {
        using MemoryStream content = new();
        byte[] chunk = new byte[ChunkBytes];
        for (int count = stream.Read(chunk); count > 0; count = stream.Read(chunk))
        {
            if (content.Length + count > bytesMax)
            {
                return null;
            }

            content.Write(chunk, 0, count);
        }

        return content.ToArray();
    }
}
