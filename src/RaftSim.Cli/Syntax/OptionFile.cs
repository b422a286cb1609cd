using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftSim.Cli.Processes;
using RaftSim.Runtime;

namespace RaftSim.Cli;

/// <summary>Resolves the file and directory paths in options, relative to the current directory.</summary>
internal static class OptionFile
{
    /// <summary>
    /// Returns the full path. Throws <see cref="UsageException"/> for a relative path if the current directory was deleted.
    /// </summary>
    public static string PathOf(string file, string directory) => directory.Length > 0 || Path.IsPathFullyQualified(file)
        ? Path.GetFullPath(Path.Combine(directory, file))
        : throw new UsageException($"\"{file}\": must be a full path, because the current directory was deleted");

    /// <summary>
    /// Calls a function with the resolved path. Turns a failure into a one-line error with the option, the path as typed, and the
    /// cause.
    /// </summary>
    /// <typeparam name="T">The function's result type.</typeparam>
    public static T WithPath<T>(string option, string file, string directory, Func<string, T> use)
    {
        try
        {
            return use(PathOf(file, directory));
        }
        catch (UnauthorizedAccessException e)
        {
            throw new UsageException($"{option} {file}: {DeniedAccess.DescribeForFile(PathOf(file, directory), e)}", e);
        }
        catch (Exception e) when (e is IOException or ArgumentException or JsonException or CryptographicException
            or OutOfMemoryException)
        {
            throw new UsageException($"{option} {file}: {CauseOf(e)}", e);
        }
    }

    /// <summary>
    /// Returns why a file cannot be used. Rewrites JSON errors, which mention .NET types and use zero-based positions.
    /// </summary>
    public static string CauseOf(Exception e)
    {
        if (e is not JsonException { LineNumber: { } line, BytePositionInLine: { } column } json)
        {
            return e switch
            {
                DecoderFallbackException => InputText.Rule,
                OutOfMemoryException => HeapExhaustion.Message,
                _ => e.Message,
            };
        }

        string cause = e.Message.StartsWith("The JSON value could not be converted", StringComparison.Ordinal)
            ? $"{json.Path} has a value of the wrong type or format; times are written as 2030-01-02T03:04:05Z."
            : e.Message.Split([" Path: ", " LineNumber: "], StringSplitOptions.None)[0];

        // This .NET message quotes the rest of the file, which may contain secrets.
        if (e.Message.Contains("is an invalid JSON literal", StringComparison.Ordinal))
        {
            cause = "A string must be in quotes.";
        }

        return string.Create(CultureInfo.InvariantCulture, $"{cause} Line {line + 1}, column {column + 1}.");
    }
}
