using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftSim.Http;

/// <summary>
/// A valid JSON value in a request. A <see cref="JsonDocument"/> would need memory for every token, also of ignored members.
/// </summary>
/// <param name="Kind">Its first token; <see cref="JsonTokenType.None"/> if the value is missing.</param>
/// <param name="Bytes">The value as it was written.</param>
internal readonly record struct RawJson(JsonTokenType Kind, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The error for a body that ends before its first value does.</summary>
    public const string Incomplete = "the body is not a complete JSON object";

    // Nomad has the same limit.
    private const int DepthMax = 10_000;

    private static readonly JsonReaderOptions _options = new() { MaxDepth = DepthMax };

    /// <summary>Whether the value is <c>null</c> or missing.</summary>
    public bool IsNull => Kind is JsonTokenType.Null or JsonTokenType.None;

    /// <summary>Finds the first value of a body. As in Nomad, the bytes after it are ignored.</summary>
    public static bool TryFind(ReadOnlyMemory<byte> body, out RawJson value, out string error)
    {
        value = default;
        Utf8JsonReader reader = new(body.Span, isFinalBlock: false, new(_options));
        try
        {
            bool isComplete = reader.Read() && TryTake(ref reader, body, out value);
            error = isComplete ? "" : Incomplete;
        }
        catch (JsonException e)
        {
            // The exception's own message may quote the rest of the body, with its line breaks and secrets.
            string cause = reader.CurrentDepth + 1 < DepthMax ? Unexpected(body.Span, e) : $"more than {DepthMax} levels";
            error = $"invalid JSON at line {e.LineNumber + 1}, column {e.BytePositionInLine + 1}: {cause}";
        }

        return error.Length == 0;
    }

    /// <summary>
    /// Unescapes the content of a valid JSON string. Nomad accepts invalid UTF-8 and unpaired surrogates, for which
    /// <see cref="Utf8JsonReader.GetString"/> throws. Each escape of JSON means the same in a regular expression.
    /// </summary>
    public static string Unescape(ReadOnlySpan<byte> content) => Regex.Unescape(Encoding.UTF8.GetString(content));

    /// <summary>Enumerates the members of an object, or the elements of an array. Other values have none.</summary>
    public IEnumerable<RawJsonMember> Members()
    {
        // A reader cannot outlive a yield, so each member gets a new one, which continues from the state of the last.
        ReadOnlyMemory<byte> rest = Bytes;
        JsonReaderState state = new(_options);
        while (!rest.IsEmpty)
        {
            Utf8JsonReader reader = new(rest.Span, isFinalBlock: true, state);
            reader.Read();
            ReadOnlyMemory<byte> name = default;
            if (reader.TokenType is JsonTokenType.PropertyName)
            {
                name = rest.Slice((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length);
                reader.Read();
            }

            RawJson value = default;
            bool isMember = reader.CurrentDepth > 0 && TryTake(ref reader, rest, out value);
            rest = rest[(int)reader.BytesConsumed..];
            state = reader.CurrentState;
            if (isMember)
            {
                yield return new(name, value);
            }
        }
    }

    /// <summary>Returns a string, which is empty for <c>null</c>.</summary>
    /// <param name="name">The name of the value, for errors.</param>
    public string Text(string name) => Is(JsonTokenType.String, name) ? Unescape(Bytes.Span[1..^1]) : "";

    /// <summary>Returns a boolean, or <see langword="null"/>.</summary>
    /// <param name="name">The name of the value, for errors.</param>
    public bool? Flag(string name) =>
        Kind is JsonTokenType.False || Is(JsonTokenType.True, name) ? Kind is JsonTokenType.True : null;

    /// <summary>
    /// Returns true for the expected kind and false for <c>null</c>. Throws <see cref="FormatException"/> for any other.
    /// </summary>
    /// <param name="expected">The kind.</param>
    /// <param name="name">The name of the value, for errors.</param>
    public bool Is(JsonTokenType expected, string name) => IsNull || Kind == expected
        ? !IsNull
        : throw new FormatException($"{name} must be {Describe(expected)}, not {Describe(Kind)}");

    // Moves a reader from the first token of a value to its last. Returns false if the text ends before that.
    private static bool TryTake(ref Utf8JsonReader reader, ReadOnlyMemory<byte> text, out RawJson value)
    {
        JsonTokenType kind = reader.TokenType;
        int start = (int)reader.TokenStartIndex;
        bool isComplete = reader.TrySkip();
        value = new(kind, text[start..(int)reader.BytesConsumed]);
        return isComplete;
    }

    private static string Unexpected(ReadOnlySpan<byte> text, JsonException error)
    {
        for (long line = 0; line < error.LineNumber; line++)
        {
            text = text[(text.IndexOf((byte)'\n') + 1)..];
        }

        byte found = text[(int)error.BytePositionInLine.GetValueOrDefault()];
        return found is >= (byte)' ' and <= (byte)'~' ? $"unexpected '{(char)found}'" : $"unexpected byte 0x{found:X2}";
    }

    private static string Describe(JsonTokenType kind) => kind switch
    {
        JsonTokenType.StartObject => "an object",
        JsonTokenType.StartArray => "an array",
        JsonTokenType.String => "a string",
        JsonTokenType.Number => "a number",
        _ => "a boolean",
    };
}
