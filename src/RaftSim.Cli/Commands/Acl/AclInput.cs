using RaftSim.Runtime;

namespace RaftSim.Cli.Commands.Acl;

/// <summary>Reads a policy or a secret from a file or standard input.</summary>
internal static class AclInput
{
    /// <summary>Returns the text of a file; <c>-</c> is the standard input.</summary>
    /// <param name="file">The argument that names the file.</param>
    /// <param name="terminal">Provides the working directory and standard input.</param>
    /// <param name="errorPrefix">The prefix for error messages.</param>
    public static string Read(string file, Terminal terminal, string errorPrefix)
    {
        try
        {
            byte[]? bytes = file is "-"
                ? InputText.TryReadBytes(terminal)
                : ReadFile(OptionFile.PathOf(file, terminal.CurrentDirectory));
            return InputText.Decode(bytes ?? throw new IOException(SizeLimitedInput.RuleOf(InputText.RequestBytesMax)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            string cause = e is FileNotFoundException or DirectoryNotFoundException
                ? "no such file or directory"
                : OptionFile.CauseOf(e);
            throw UsageException.Verbatim($"{errorPrefix}{file}: {cause}");
        }
    }

    private static byte[]? ReadFile(string path) =>
        Directory.Exists(path) ? throw new IOException("must be a file, not a directory") : InputText.TryReadBytes(path);
}
