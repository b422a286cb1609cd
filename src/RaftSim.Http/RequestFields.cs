using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using RaftSim.Http.Access;
using RaftSim.Http.Go;

namespace RaftSim.Http;

/// <summary>
/// The members of a JSON object in a request, read as Go does: the case of names does not matter, unknown members are ignored,
/// and <c>null</c> is the zero value. Every method throws <see cref="FormatException"/> with Go's words for a wrong type.
/// </summary>
public sealed class RequestFields
{
    private readonly Dictionary<string, byte[]> _values = new(StringComparer.OrdinalIgnoreCase);
    private readonly string _type;

    /// <summary>Reads a valid JSON value.</summary>
    /// <param name="json">The value.</param>
    /// <param name="type">The name of Nomad's type, for errors.</param>
    internal RequestFields(ReadOnlySpan<byte> json, string type)
    {
        _type = type;
        if (GoJsonWalk.KindOf(json) is not ("object" or "null"))
        {
            throw new FormatException($"json: cannot unmarshal {GoJsonWalk.KindOf(json)} into Go value of type structs.{type}");
        }

        for (GoJsonWalk members = new(json); GoJsonWalk.KindOf(json) is "object" && members.MoveNext();)
        {
            _values[members.Name] = members.Value.ToArray();
        }
    }

    /// <summary>Returns the kind of a member's value: null, string, number, bool, array or object.</summary>
    internal string KindOf(string name) => GoJsonWalk.KindOf(_values.GetValueOrDefault(name));

    /// <summary>Returns a string.</summary>
    public string Text(string name) => TextOf(_values.GetValueOrDefault(name), name);

    /// <summary>Returns a number as it was written.</summary>
    public string Number(string name) => Encoding.UTF8.GetString(Find(name, "number", "float64") ?? [(byte)'0']);

    /// <summary>Returns a truth value.</summary>
    public bool Flag(string name) => Find(name, "bool", "bool") is [(byte)'t', ..];

    /// <summary>Returns a duration, which is a text such as <c>1m30s</c> or a number of nanoseconds.</summary>
    public Duration Span(string name)
    {
        string text = KindOf(name) is "number" ? Nanoseconds(Number(name)) : Text(name);
        return Duration.TryParse(text.Length == 0 ? "0" : text, out Duration span, out string reason)
            ? span
            : throw new FormatException(text.Length < 64 ? reason : $"time: invalid duration {UserText.Shown(text)}");
    }

    /// <summary>Returns an object of strings, whose keys keep their case, or <see langword="null"/> if it is missing.</summary>
    public IReadOnlyDictionary<string, string>? Map(string name)
    {
        if (Find(name, "object", "map[string]string") is not { } json)
        {
            return null;
        }

        Dictionary<string, string> map = new(StringComparer.Ordinal);
        for (GoJsonWalk members = new(json); members.MoveNext();)
        {
            map[WellFormed(members.Name)] = WellFormed(TextOf(members.Value.ToArray(), name));
        }

        return map;
    }

    /// <summary>Returns an object, or <see langword="null"/> if it is missing.</summary>
    public RequestFields? Fields(string name) => Find(name, "object", $"structs.{name}") is { } json ? new(json, name) : null;

    /// <summary>Returns a list of strings.</summary>
    public string[] Texts(string name) => [.. Elements(name, "[]string").Select(json => TextOf(json, name))];

    /// <summary>Returns the elements of a list as JSON.</summary>
    internal List<byte[]> Elements(string name, string goType)
    {
        try
        {
            using JsonDocument list = JsonDocument.Parse(Find(name, "array", goType) ?? [.. "[]"u8]);
            return [.. list.RootElement.EnumerateArray().Select(static one => JsonMarshal.GetRawUtf8Value(one).ToArray())];
        }
        catch (JsonException)
        {
            // The lists are nested too deeply.
            throw Wrong("array", name, goType);
        }
    }

    // A number such as 2e10 is valid in JSON, but not in a duration.
    private static string Nanoseconds(string number) =>
        decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal value)
            ? string.Create(CultureInfo.InvariantCulture, $"{value}ns")
            : number + "ns";

    // Half of a surrogate pair becomes U+FFFD, so keys that differ here also differ in UTF-8.
    private static string WellFormed(string text) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text));

    private string TextOf(byte[]? json, string name) =>
        Checked(json, name, "string", "string") is { } quoted ? GoJsonWalk.Unquote(quoted) : "";

    private byte[]? Find(string name, string kind, string goType) => Checked(_values.GetValueOrDefault(name), name, kind, goType);

    private byte[]? Checked(byte[]? json, string name, string kind, string goType) => GoJsonWalk.KindOf(json) switch
    {
        "null" => null,
        var found => string.Equals(found, kind, StringComparison.Ordinal) ? json : throw Wrong(found, name, goType),
    };

    private FormatException Wrong(string found, string name, string goType) =>
        new($"json: cannot unmarshal {found} into Go struct field {_type}.{name} of type {goType}");
}
