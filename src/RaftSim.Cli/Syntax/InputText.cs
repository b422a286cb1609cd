using System.Text;
using RaftSim.Runtime;

namespace RaftSim.Cli;

/// <summary>
/// Reads the documents that users write: in UTF-8, or in the encoding of their byte order mark. Invalid UTF-8 causes a
/// <see cref="DecoderFallbackException"/>, because a replacement character would change a name or a secret.
/// </summary>
internal static class InputText
{
    /// <summary>The rule that a <see cref="DecoderFallbackException"/> violates.</summary>
    public const string Rule = "must be text in UTF-8, or in UTF-16 with a byte order mark: save it as UTF-8";

    // Unless the encoding has the mark as its preamble, a reader that finds the mark switches to UTF-8 that does not throw.
    private static readonly UTF8Encoding _utf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Returns the text of a file of at most 16 MiB.</summary>
    public static string ReadFile(string path) => SizeLimitedFile.ReadAllText(path, _utf8);

    /// <summary>Returns the text of the bytes, with line feeds as line ends, since HCL ends a line only there.</summary>
    public static string Decode(byte[] bytes)
    {
        using StreamReader reader = new(new MemoryStream(bytes), _utf8);

        // ReplaceLineEndings would also replace characters that a value may contain, such as U+2028.
        return reader.ReadToEnd().Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
    }
}
