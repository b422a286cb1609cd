namespace RaftSim.Cli.Commands.Acl;

/// <summary>Reads a policy or a secret from a file or standard input, and normalizes its encoding and line endings.</summary>
internal static class AclInput
{
    private const int LengthMax = 1 << 20;

    /// <summary>Returns the text of a file; <c>-</c> is the standard input.</summary>
    /// <param name="file">The argument that names the file.</param>
    /// <param name="terminal">Provides the working directory and standard input.</param>
    /// <param name="errorPrefix">The prefix for error messages.</param>
    public static string Read(string file, Terminal terminal, string errorPrefix)
    {
        try
        {
            using StreamReader? opened = file is "-" ? null : Open(OptionFile.PathOf(file, terminal.CurrentDirectory));
            char[] text = new char[LengthMax + 1];
            int length = (opened ?? terminal.In).ReadBlock(text);
            return length <= LengthMax ? Normalize(new(text, 0, length)) : throw new IOException("must be at most 1 MiB");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            string cause = e is FileNotFoundException or DirectoryNotFoundException ? "no such file or directory" : e.Message;
            throw UsageException.Verbatim($"{errorPrefix}{file}: {cause}");
        }
    }

    private static StreamReader Open(string path) =>
        Directory.Exists(path) ? throw new IOException("must be a file, not a directory") : new(path);

    private static string Normalize(string text)
    {
        // UTF-16 without a byte order mark: outside comments the text is ASCII, so every other byte is zero.
        if (text is ['\0', not '\0', ..] or [not '\0', '\0', ..])
        {
            text = text.Replace("\0", "", StringComparison.Ordinal);
        }

        // HCL ends a comment only at a line feed, so the first comment would swallow lines that end in carriage returns.
        return (text.Contains('\n', StringComparison.Ordinal) ? text : text.Replace('\r', '\n')).TrimStart('\uFEFF');
    }
}
