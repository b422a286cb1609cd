using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Http;

/// <summary>
/// Writes JSON with exactly the bytes that Nomad writes. Nomad uses two encoders. Ordinary responses have their keys in
/// alphabetical order, are indented on request, and contain <c>&lt;&gt;&amp;</c> unescaped. Types with their own encoder
/// produce compact text with <c>&lt;&gt;&amp;</c> escaped, which is inserted into the response unchanged. The caller is
/// responsible for the order of keys. The writer of System.Text.Json supports neither these escapes nor this indentation around
/// inserted values.
/// </summary>
internal sealed class NomadJson
{
    private const string IndentUnit = "    ";

    private readonly ArrayBufferWriter<byte> _output = new();
    private readonly bool _pretty;
    private readonly bool _escapeHtml;
    private int _depth;
    private bool _isFirst = true;

    private NomadJson(bool pretty, bool escapeHtml)
    {
        _pretty = pretty;
        _escapeHtml = escapeHtml;
    }

    /// <summary>Returns an ordinary response. An indented one ends with a newline.</summary>
    public static byte[] Encode(bool pretty, Action<NomadJson> write)
    {
        NomadJson json = new(pretty, escapeHtml: false);
        write(json);
        if (pretty)
        {
            json.Put("\n"u8);
        }

        return json._output.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Returns an ordinary response that is an array, in chunks. Each chunk is valid until the next is requested.
    /// </summary>
    public static async IAsyncEnumerable<ReadOnlyMemory<byte>> ArrayAsync(
        bool pretty, IAsyncEnumerable<IEnumerable<JsonNode>> chunks)
    {
        NomadJson json = new(pretty, escapeHtml: false);
        json.BeginArray();
        await foreach (IEnumerable<JsonNode> chunk in chunks.ConfigureAwait(false))
        {
            foreach (JsonNode item in chunk)
            {
                json.Element();
                json.Value(item);
            }

            yield return json._output.WrittenMemory;
            json._output.ResetWrittenCount();
        }

        json.EndArray();
        json.Put(pretty ? "\n"u8 : []);
        yield return json._output.WrittenMemory;
    }

    /// <summary>Returns the compact text of a type with its own encoder, for <see cref="RawValue"/>.</summary>
    public static byte[] Compact(Action<NomadJson> write)
    {
        NomadJson json = new(pretty: false, escapeHtml: true);
        write(json);
        return json._output.WrittenSpan.ToArray();
    }

    /// <summary>Opens an object.</summary>
    public void BeginObject() => Begin("{"u8);

    /// <summary>Closes the object.</summary>
    public void EndObject() => End("}"u8);

    /// <summary>Opens an array.</summary>
    public void BeginArray() => Begin("["u8);

    /// <summary>Closes the array.</summary>
    public void EndArray() => End("]"u8);

    /// <summary>Writes an array. Calls <paramref name="write"/> for each item.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public void Array<T>(IEnumerable<T> items, Action<T> write)
    {
        BeginArray();
        foreach (T item in items)
        {
            Element();
            write(item);
        }

        EndArray();
    }

    /// <summary>Starts a member of an object. The caller writes its value next.</summary>
    public void Name(string name)
    {
        Element();
        Quoted(name);
        Put(_pretty ? ": "u8 : ":"u8);
    }

    /// <summary>Starts an element of an array. The caller writes its value next.</summary>
    public void Element()
    {
        if (!_isFirst)
        {
            Put(","u8);
        }

        _isFirst = false;
        NewLine();
    }

    /// <summary>Writes a string member.</summary>
    public void Text(string name, string value)
    {
        Name(name);
        Quoted(value);
    }

    /// <summary>Writes an integer member.</summary>
    public void Number(string name, Int128 value)
    {
        Name(name);
        Put(Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture)));
    }

    /// <summary>Writes a floating-point member.</summary>
    public void Float(string name, double value)
    {
        Name(name);
        Put(Encoding.ASCII.GetBytes(value.ToString("R", CultureInfo.InvariantCulture)));
    }

    /// <summary>Writes a boolean member.</summary>
    public void Bool(string name, bool value)
    {
        Name(name);
        Bool(value);
    }

    /// <summary>Writes a boolean value.</summary>
    public void Bool(bool value) => Put(value ? "true"u8 : "false"u8);

    /// <summary>Writes a string value.</summary>
    public void Text(string value) => Quoted(value);

    /// <summary>Writes null, as Go does for a nil slice.</summary>
    public void Null() => Put("null"u8);

    /// <summary>Writes any value, with the members of an object in their given order.</summary>
    public void Value(JsonNode? node)
    {
        switch (node)
        {
            case JsonObject members:
                BeginObject();
                foreach ((string name, JsonNode? member) in members)
                {
                    Name(name);
                    Value(member);
                }

                EndObject();
                break;
            case JsonArray items:
                Array(items, Value);
                break;
            case JsonValue value when value.GetValueKind() == JsonValueKind.String && value.TryGetValue(out string? text):
                Quoted(text);
                break;
            default:
                Put(Encoding.UTF8.GetBytes(node?.ToJsonString() ?? "null"));
                break;
        }
    }

    /// <summary>Writes a value that is already encoded. It stays compact, even in an indented response.</summary>
    public void RawValue(ReadOnlySpan<byte> compact) => Put(compact);

    private void Begin(ReadOnlySpan<byte> bracket)
    {
        Put(bracket);
        _depth++;
        _isFirst = true;
    }

    private void End(ReadOnlySpan<byte> bracket)
    {
        _depth--;
        if (!_isFirst)
        {
            NewLine();
        }

        Put(bracket);
        _isFirst = false;
    }

    private void NewLine()
    {
        if (!_pretty)
        {
            return;
        }

        Put("\n"u8);
        for (int i = 0; i < _depth; i++)
        {
            Put(Encoding.ASCII.GetBytes(IndentUnit));
        }
    }

    private void Quoted(string text)
    {
        StringBuilder escaped = new("\"", text.Length + 2);
        foreach (char c in text)
        {
            switch (c)
            {
                case '"' or '\\':
                    escaped.Append('\\').Append(c);
                    break;
                case '\b':
                    escaped.Append("\\b");
                    break;
                case '\f':
                    escaped.Append("\\f");
                    break;
                case '\n':
                    escaped.Append("\\n");
                    break;
                case '\r':
                    escaped.Append("\\r");
                    break;
                case '\t':
                    escaped.Append("\\t");
                    break;
                case < ' ' or '\u2028' or '\u2029':
                case '<' or '>' or '&' when _escapeHtml:
                    escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}");
                    break;
                default:
                    escaped.Append(c);
                    break;
            }
        }

        Put(Encoding.UTF8.GetBytes(escaped.Append('"').ToString()));
    }

    private void Put(ReadOnlySpan<byte> bytes) => _output.Write(bytes);
}
