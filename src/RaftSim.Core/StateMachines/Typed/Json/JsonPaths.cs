using System.Text.Json;

namespace RaftSim.Server;

/// <summary>Names a place in a state for a log line, such as <c>.Accounts["alice"].Cards[2]</c>.</summary>
internal static class JsonPaths
{
    private const int KeyLengthMax = 100;
    private const int DepthMax = 1_000;

    /// <summary>Formats the key of a dictionary, which may be any text from a client.</summary>
    public static string OfKey(string key)
    {
        IEnumerable<string> characters = key.Take(KeyLengthMax)
            .Select(static one => char.IsControl(one) || char.IsSurrogate(one) ? $"\\u{(int)one:X4}" : one.ToString());
        return $"[\"{string.Concat(characters)}\"]";
    }

    /// <summary>Formats the name of a property in JSON, which may be a member or a key.</summary>
    public static string OfName(string name) =>
        name.Length is > 0 and <= KeyLengthMax && name.All(char.IsAsciiLetterOrDigit) ? $".{name}" : OfKey(name);

    /// <summary>Returns the path of the value that reaches an offset, or in which incomplete JSON ends.</summary>
    public static string At(ReadOnlySpan<byte> json, int offset)
    {
        Utf8JsonReader reader = new(json, isFinalBlock: false, new(new JsonReaderOptions { MaxDepth = DepthMax }));

        // For each open array, the index of its current item. For each open object, the name of its current property, if any.
        List<object?> path = [];
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                path[^1] = reader.GetString();
            }

            if (reader.BytesConsumed > offset)
            {
                break;
            }

            Advance(path, reader.TokenType);
        }

        return string.Concat(path.Select(static step => step switch
        {
            int index => $"[{index}]",
            string name => OfName(name),
            _ => "",
        }));
    }

    private static void Advance(List<object?> path, JsonTokenType token)
    {
        if (token is JsonTokenType.StartObject or JsonTokenType.StartArray)
        {
            path.Add(token == JsonTokenType.StartArray ? 0 : null);
            return;
        }

        if (token is JsonTokenType.EndObject or JsonTokenType.EndArray)
        {
            path.RemoveAt(path.Count - 1);
        }

        if (token != JsonTokenType.PropertyName && path.Count > 0)
        {
            path[^1] = path[^1] is int index ? index + 1 : null;
        }
    }
}
