using System.Text;
using System.Text.Json;

namespace RaftSim.Http.Access.Policies;

/// <summary>
/// Parses the JSON form of HCL 1. A <see cref="JsonDocument"/> would need memory for every token before a limit applies, and
/// leave it in a pool of each thread. A method that takes a reader by reference moves it from a value's first token to its last.
/// </summary>
internal sealed class HclJson
{
    private static readonly JsonReaderOptions _options = new() { AllowTrailingCommas = true, MaxDepth = HclItem.DepthMax };

    private readonly HclLimits _limits;

    private HclJson(bool isStored) => _limits = new(isStored);

    /// <summary>Parses a document. Throws <see cref="FormatException"/> if it is invalid or exceeds a limit.</summary>
    /// <param name="text">The document, which starts with a brace.</param>
    /// <param name="isStored">Whether it is a stored policy, to which the limits do not apply.</param>
    public static IReadOnlyList<HclItem> Read(string text, bool isStored = false)
    {
        try
        {
            Utf8JsonReader json = new(Encoding.UTF8.GetBytes(text), _options);
            json.Read();
            List<HclItem> items = new HclJson(isStored).ReadItems(ref json);

            // This throws if anything follows the document.
            json.Read();
            return items;
        }
        catch (JsonException e)
        {
            string position = $"line {e.LineNumber + 1}, column {e.BytePositionInLine + 1}";
            throw new FormatException($"{position}: expected JSON without comments, of at most {HclItem.DepthMax} levels", e);
        }
    }

    // Whether a value is an object or a list that has objects and nothing else. It looks ahead with a copy of the reader.
    private static bool HasOnlyObjects(Utf8JsonReader json)
    {
        if (json.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            return false;
        }

        bool hasObject = false;
        while (json.Read() && (json.TokenType is JsonTokenType.PropertyName or JsonTokenType.StartObject))
        {
            if (json.TokenType is JsonTokenType.StartObject)
            {
                hasObject = true;
                json.Skip();
            }
        }

        return hasObject && (json.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray);
    }

    private List<HclItem> ReadItems(ref Utf8JsonReader json)
    {
        List<HclItem> items = [];
        AddMembers(items, [], ref json);
        return items;
    }

    private void AddMembers(List<HclItem> items, string[] keys, ref Utf8JsonReader json)
    {
        while (json.Read() && json.TokenType is JsonTokenType.PropertyName)
        {
            string name = RawJson.Unescape(json.ValueSpan);
            json.Read();
            Add(items, [.. keys, name], ref json);
        }
    }

    // A list of objects is a repeated block. The names in an object that has only objects are labels.
    private void Add(List<HclItem> items, string[] keys, ref Utf8JsonReader json)
    {
        _limits.CheckKeys(keys);
        if (!HasOnlyObjects(json))
        {
            items.Add(new(keys, ReadValue(ref json)));
        }
        else if (json.TokenType is JsonTokenType.StartObject)
        {
            AddMembers(items, keys, ref json);
        }
        else
        {
            while (json.Read() && json.TokenType is JsonTokenType.StartObject)
            {
                Add(items, keys, ref json);
            }
        }
    }

    private HclValue ReadValue(ref Utf8JsonReader json)
    {
        _limits.CountValue();
        return json.TokenType switch
        {
            JsonTokenType.StartObject => new(Items: ReadItems(ref json)),
            JsonTokenType.StartArray => new(List: ReadList(ref json)),
            JsonTokenType.String => new(RawJson.Unescape(json.ValueSpan)),
            JsonTokenType.Null => new(""),
            _ => new(Encoding.UTF8.GetString(json.ValueSpan)),
        };
    }

    private List<HclValue> ReadList(ref Utf8JsonReader json)
    {
        List<HclValue> list = [];
        while (json.Read() && json.TokenType is not JsonTokenType.EndArray)
        {
            list.Add(json.TokenType is JsonTokenType.Null
                ? throw new FormatException("a list must not contain null")
                : ReadValue(ref json));
        }

        return list;
    }
}
