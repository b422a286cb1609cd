using System.Text;

namespace RaftSim.Cli;

/// <summary>Reads a small file or the standard input, which may be a pipe without an end.</summary>
internal static class InputBytes
{
    /// <summary>The most bytes that an input may have. One more is read, so that the caller can refuse the input.</summary>
    public const int LengthMax = 1 << 20;

    /// <summary>Reads a file.</summary>
    public static byte[] ReadFile(string path)
    {
        using FileStream file = File.OpenRead(path);
        return Read(file);
    }

    /// <summary>Reads the standard input. Its reader would drop a byte order mark and replace invalid UTF-8.</summary>
    public static byte[] ReadStandardInput(Terminal terminal) =>
        terminal.In is StreamReader piped ? Read(piped.BaseStream) : Encoding.UTF8.GetBytes(terminal.In.ReadToEnd());

    private static byte[] Read(Stream stream)
    {
        byte[] bytes = new byte[LengthMax + 1];
        return bytes[..stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)];
    }
}
