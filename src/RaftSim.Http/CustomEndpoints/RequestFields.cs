using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using RaftSim.Http.Access;
using RaftSim.Http.Go;

namespace RaftSim.Http;

/// <summary>
/// The members of a JSON object in a request, decoded as in Go: names are case-insensitive, unknown members are ignored, and
/// <c>null</c> is the zero value. On a type mismatch, every method throws <see cref="FormatException"/> with Go's message.
/// </summary>
public sealed class RequestFields
{
    // Members are looked up lazily, so that unknown ones cost no memory.
    private readonly ReadOnlyMemory<byte> _json;
    private readonly string _type;

    /// <summary>Reads a valid JSON value, which must not change afterwards.</summary>
    /// <param name="json">The value.</param>
    /// <param name="type">The name of Nomad's type, for errors.</param>
    internal RequestFields(ReadOnlyMemory<byte> json, string type)
    {
        _type = type;
        _json = GoJsonReader.KindOf(json.Span) switch
        {
            "object" => json,
            "null" => "{}"u8.ToArray(),
            var kind => throw new FormatException($"json: cannot unmarshal {kind} into Go value of type structs.{type}"),
        };
    }

    /// <summary>Returns the kind of a member's value: null, string, number, bool, array or object.</summary>
    internal string KindOf(string name) => GoJsonReader.KindOf(ValueOf(name).Span);

    /// <summary>Returns a string.</summary>
    public string Text(string name) => StringOf(ValueOf(name).Span, name);

    /// <summary>Returns a number as it was written.</summary>
    public string Number(string name) => Find(name, "number", "float64") is { } json ? Encoding.UTF8.GetString(json.Span) : "0";

    /// <summary>Returns a boolean.</summary>
    public bool Flag(string name) => Find(name, "bool", "bool") is { Span: [(byte)'t', ..] };

    /// <summary>Returns a duration, given as a string such as <c>1m30s</c> or as a number of nanoseconds.</summary>
    public Duration Span(string name)
    {
        string text = KindOf(name) is "number" ? Nanoseconds(Number(name)) : Text(name);
        return Duration.TryParse(text.Length == 0 ? "0" : text, out Duration span, out string reason)
            ? span
            : throw new FormatException(text.Length < 64 ? reason : $"time: invalid duration {UserText.Quote(text)}");
    }

    /// <summary>Returns an object of strings, whose keys keep their case, or <see langword="null"/> if it is missing.</summary>
    public IReadOnlyDictionary<string, string>? Map(string name) => Map(name, int.MaxValue);

    /// <summary>Returns an object of strings, but stops reading if it is too large. The caller must then reject it.</summary>
    /// <param name="name">The name of the member.</param>
    /// <param name="keyBytesMax">
    /// The limit on the total size of the keys. The result ends with the first key that exceeds it.
    /// </param>
    public IReadOnlyDictionary<string, string>? Map(string name, int keyBytesMax)
    {
        if (Find(name, "object", "map[string]string") is not { } json)
        {
            return null;
        }

        Dictionary<string, string> map = new(StringComparer.Ordinal);
        long keyBytes = 0;
        GoJsonReader members = new(json.Span);
        while (keyBytes <= keyBytesMax && members.MoveNext())
        {
            string key = WellFormed(members.Name);
            if (!map.ContainsKey(key))
            {
                keyBytes += Encoding.UTF8.GetByteCount(key);
            }

            map[key] = WellFormed(StringOf(members.Value, name));
        }

        return map;
    }

    /// <summary>Returns an object, or <see langword="null"/> if it is missing.</summary>
    public RequestFields? Fields(string name) => Find(name, "object", $"structs.{name}") is { } json ? new(json, name) : null;

    /// <summary>Returns a list of strings.</summary>
    public string[] Texts(string name) => [.. Elements(name, "[]string").Select(json => StringOf(json, name))];

    /// <summary>Returns the elements of a list as JSON.</summary>
    internal List<byte[]> Elements(string name, string goType)
    {
        try
        {
            using JsonDocument list = JsonDocument.Parse(Find(name, "array", goType) ?? "[]"u8.ToArray());
            return [.. list.RootElement.EnumerateArray().Select(static one => JsonMarshal.GetRawUtf8Value(one).ToArray())];
        }
        catch (JsonException)
        {
            // The lists are nested too deeply.
            throw TypeMismatch("array", name, goType);
        }
    }

    // A number such as 2e10 is valid in JSON, but not in a duration.
    private static string Nanoseconds(string number) =>
        decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal value)
            ? string.Create(CultureInfo.InvariantCulture, $"{value}ns")
            : number + "ns";

    // An unpaired surrogate becomes U+FFFD, so keys that differ here also differ in UTF-8.
    private static string WellFormed(string text) => text.AsSpan().ContainsAnyInRange('\ud800', '\udfff')
        ? Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text))
        : text;

    // If a name is duplicated, the last member wins.
    private ReadOnlyMemory<byte> ValueOf(string name)
    {
        ReadOnlyMemory<byte> value = default;
        GoJsonReader members = new(_json.Span);
        while (members.MoveNext())
        {
            if (members.NameEquals(name))
            {
                value = Body.SliceOf(_json, members.Value);
            }
        }

        return value;
    }

    private string StringOf(ReadOnlySpan<byte> json, string name) =>
        IsPresent(json, name, "string", "string") ? GoJsonReader.Unquote(json) : "";

    private ReadOnlyMemory<byte>? Find(string name, string kind, string goType)
    {
        ReadOnlyMemory<byte> json = ValueOf(name);
        return IsPresent(json.Span, name, kind, goType) ? json : default(ReadOnlyMemory<byte>?);
    }

    private bool IsPresent(ReadOnlySpan<byte> json, string name, string kind, string goType) => GoJsonReader.KindOf(json) switch
    {
        "null" => false,
        var found when string.Equals(found, kind, StringComparison.Ordinal) => true,
        var found => throw TypeMismatch(found, name, goType),
    };

    private FormatException TypeMismatch(string found, string name, string goType) =>
        new($"json: cannot unmarshal {found} into Go struct field {_type}.{name} of type {goType}");
}
