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

    /// <summary>The limit of input that is sent to a server, such as a policy or a variable.</summary>
    public const int RequestBytesMax = 1 << 20;

    /// <summary>The limit of a line, in input that is read line by line.</summary>
    public const int LineCharsMax = 4_000_000;

    // Unless the encoding has the mark as its preamble, a reader that finds the mark switches to UTF-8 that does not throw.
    private static readonly UTF8Encoding _utf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Returns the text of a file of at most <see cref="SizeLimitedInput.FileBytesMax"/>.</summary>
    public static string ReadFile(string path) => WithLineFeeds(SizeLimitedInput.ReadAllText(path, _utf8));

    /// <summary>Returns the text of the bytes.</summary>
    public static string Decode(byte[] bytes) => WithLineFeeds(SizeLimitedInput.Decode(bytes, _utf8));

    /// <summary>Returns the bytes of a file; <see langword="null"/> above <see cref="RequestBytesMax"/>.</summary>
    public static byte[]? TryReadBytes(string path) => SizeLimitedInput.TryRead(path, RequestBytesMax);

    /// <summary>
    /// Returns the bytes of the standard input; <see langword="null"/> above <see cref="RequestBytesMax"/>. The reader of a pipe
    /// would drop a byte order mark and replace invalid UTF-8.
    /// </summary>
    public static byte[]? TryReadBytes(Terminal terminal)
    {
        if (terminal.In is StreamReader piped)
        {
            return SizeLimitedInput.TryRead(piped.BaseStream, RequestBytesMax);
        }

        char[] typed = new char[RequestBytesMax + 1];
        using MemoryStream bytes = new(Encoding.UTF8.GetBytes(typed, 0, terminal.In.ReadBlock(typed)));
        return SizeLimitedInput.TryRead(bytes, RequestBytesMax);
    }

    /// <summary>
    /// Returns each line as soon as it has arrived. Throws <see cref="UsageException"/> above <see cref="LineCharsMax"/>.
    /// </summary>
    /// <param name="input">The input, whose lines end with LF, CRLF or CR.</param>
    /// <param name="name">The name of the input in the error.</param>
    public static IEnumerable<string> ReadLines(TextReader input, string name)
    {
        StringBuilder line = new();
        long number = 1;
        for (int previous = 0, next = input.Read(); next >= 0; previous = next, next = input.Read())
        {
            if (next is not ('\r' or '\n'))
            {
                line.Append(line.Length < LineCharsMax
                    ? (char)next
                    : throw new UsageException($"{name}: line {number}: must be at most {LineCharsMax} characters"));
            }
            else if ((previous, next) is not ('\r', '\n'))
            {
                yield return line.ToString();
                line.Clear();
                number++;
            }
        }

        if (line.Length > 0)
        {
            yield return line.ToString();
        }
    }

    // HCL ends a line only at a line feed. ReplaceLineEndings would also replace what a value may contain, such as U+2028.
    private static string WithLineFeeds(string text) => text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
}
