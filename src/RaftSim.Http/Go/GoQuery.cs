using System.Text;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Http.Go;

/// <summary>
/// The query of a URL, read like Go's <c>url.ParseQuery</c>, which differs from ASP.NET: names are case-sensitive, and
/// a pair that contains <c>;</c> or an invalid percent escape is dropped while the others are kept. Source: Go net/url.
/// </summary>
internal sealed class GoQuery
{
    private static readonly GoQuery _empty = new();

    private readonly List<KeyValuePair<string, string>> _pairs = [];

    private GoQuery() { }

    /// <summary>The names of all pairs, in their order.</summary>
    public IEnumerable<string> Names => _pairs.Select(static pair => pair.Key);

    /// <summary>The name of the first pair that was dropped, as it was written; <see langword="null"/> if none was.</summary>
    public string? FirstDropped { get; private set; }

    /// <summary>Reads the raw query, with or without its question mark.</summary>
    public static GoQuery Parse(QueryString raw)
    {
        if (!raw.HasValue)
        {
            return _empty;
        }

        GoQuery query = new();
        string text = raw.Value ?? "";
        foreach (string pair in (text.StartsWith('?') ? text[1..] : text).Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            string rawName = equals < 0 ? pair : pair[..equals];
            string? name = Unescape(rawName);
            string? value = Unescape(equals < 0 ? "" : pair[(equals + 1)..]);
            if (name is not null && value is not null && !pair.Contains(';', StringComparison.Ordinal))
            {
                query._pairs.Add(new(name, value));
            }
            else
            {
                query.FirstDropped ??= rawName;
            }
        }

        return query;
    }

    /// <summary>
    /// Returns the first value of a name. It is empty if the name has no value, and <see langword="null"/> if the name
    /// is absent.
    /// </summary>
    public string? First(string name)
    {
        foreach ((string key, string value) in _pairs)
        {
            if (string.Equals(key, name, StringComparison.Ordinal))
            {
                return value;
            }
        }

        return null;
    }

    /// <summary>Returns all values of a name in their order. A name without a value counts as an empty value.</summary>
    public IReadOnlyList<string> All(string name) =>
        [.. _pairs.Where(pair => string.Equals(pair.Key, name, StringComparison.Ordinal)).Select(pair => pair.Value)];

    /// <summary>Whether the name occurs in the query, without a value that means false. Any other value is allowed.</summary>
    public bool IsEnabled(string name) => First(name)?.ToUpperInvariant() is not (null or "FALSE" or "F" or "0" or "NO" or "OFF");

    /// <summary>Returns the first value, or <see langword="null"/> if it is absent or empty.</summary>
    public string? NonEmpty(string name) => First(name) is { Length: > 0 } value ? value : null;

    private static string? Unescape(string text)
    {
        if (!text.AsSpan().ContainsAny('%', '+'))
        {
            return text;
        }

        byte[] source = Encoding.UTF8.GetBytes(text);
        byte[] result = new byte[source.Length];
        int length = 0;
        for (int i = 0; i < source.Length; i++)
        {
            switch (source[i])
            {
                case (byte)'+':
                    result[length++] = (byte)' ';
                    break;
                case (byte)'%':
                    if (i + 2 >= source.Length
                        || !char.IsAsciiHexDigit((char)source[i + 1]) || !char.IsAsciiHexDigit((char)source[i + 2]))
                    {
                        return null;
                    }

                    result[length++] = (byte)((HexValue(source[i + 1]) << 4) | HexValue(source[i + 2]));
                    i += 2;
                    break;
                default:
                    result[length++] = source[i];
                    break;
            }
        }

        return Encoding.UTF8.GetString(result, 0, length);
    }

    private static int HexValue(byte digit) => digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10;
}
