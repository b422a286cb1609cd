using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace RaftSim.Http;

/// <summary>
/// Parses the header <c>Idempotency-Key</c>. A value is a quoted string, as in draft-ietf-httpapi-idempotency-key-header, or any
/// text without a comma. It is used as it was sent, with its quotes, as in the keys that programs have stored.
/// </summary>
internal static class IdempotencyKeyHeader
{
    private const string Name = "Idempotency-Key";

    /// <summary>Returns the header's one value; <see langword="null"/> without the header.</summary>
    /// <exception cref="BadHttpRequestException">A value is empty or malformed, or two differ.</exception>
    public static string? Read(IHeaderDictionary headers)
    {
        if (!headers.TryGetValue(Name, out StringValues lines))
        {
            return null;
        }

        // A retry handler may add the header again, and a client or proxy may join the lines with commas (RFC 9110 §5.3).
        return lines.SelectMany(static line => ValuesOf(line ?? "")).Distinct(StringComparer.Ordinal).ToArray() switch
        {
            [] or ["" or "\"\""] => throw Invalid("is empty: send a unique value, or omit the header"),
            [string value] when value.Contains('\n', StringComparison.Ordinal) => throw Invalid("has a line break"),
            [string value] => value,
            _ => throw Invalid("has different values: send one, and put it in double quotes if it has a comma"),
        };
    }

    /// <summary>Creates the exception for a header with a problem.</summary>
    public static BadHttpRequestException Invalid(string problem) => new($"the header {Name} {problem}");

    private static IEnumerable<string> ValuesOf(string line)
    {
        int start = 0;
        while (start <= line.Length)
        {
            int comma = line.IndexOf(',', SkipQuoted(line, start));
            int end = comma < 0 ? line.Length : comma;
            yield return line[start..end].Trim(' ', '\t');
            start = end + 1;
        }
    }

    // Returns the position after the quoted string with which a value begins, or the value's start if it has none.
    private static int SkipQuoted(string line, int start)
    {
        if (line.AsSpan(start).TrimStart(" \t") is not ['"', .. var quoted])
        {
            return start;
        }

        int length = 0;
        while (length < quoted.Length && quoted[length] != '"')
        {
            length += quoted[length] == '\\' ? 2 : 1;
        }

        return length < quoted.Length ? line.Length - quoted.Length + length + 1 : throw Invalid("lacks its closing quote");
    }
}
