using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>
/// The members of a JSON object in a request, decoded as in Nomad: names are case-insensitive, and <c>null</c> is the zero
/// value. Unknown members are ignored unless <see cref="RejectUnknown"/> is called. For a member of the wrong type, every method
/// throws <see cref="FormatException"/>.
/// </summary>
public sealed class RequestFields
{
    // The members of a larger object are parsed again for each lookup, so that unknown ones cost no memory.
    private const int KeptMembersMax = 32;

    private readonly IEnumerable<RawJsonMember> _members;
    private readonly string _path;

    /// <summary>Reads an object or <c>null</c>, whose bytes must not change afterwards.</summary>
    /// <param name="json">The value.</param>
    /// <param name="path">The name of the value, for errors.</param>
    internal RequestFields(RawJson json, string path)
    {
        RawJsonMember[] first = json.Is(JsonTokenType.StartObject, path) ? [.. json.Members().Take(KeptMembersMax + 1)] : [];
        _members = first.Length <= KeptMembersMax ? first : json.Members();
        _path = path;
    }

    /// <summary>
    /// Throws <see cref="FormatException"/> if this object has another member than the given ones. The message has its name, and
    /// the nearest known one. Nested objects need a call of their own.
    /// </summary>
    /// <param name="known">The names of the members, the most important first.</param>
    public void RejectUnknown(params ReadOnlySpan<string> known)
    {
        foreach (RawJsonMember member in _members)
        {
            if (!IsKnown(member, known))
            {
                throw new FormatException(UnknownName.Describe("field", member.Name, _path, [.. known]));
            }
        }
    }

    /// <summary>Returns a string.</summary>
    public string Text(string name) => ValueOf(name).Text(PathOf(name));

    /// <summary>Returns a number as it was written.</summary>
    public string Number(string name) =>
        Find(name, JsonTokenType.Number) is { } json ? Encoding.UTF8.GetString(json.Bytes.Span) : "0";

    /// <summary>Returns a boolean.</summary>
    public bool Flag(string name) => ValueOf(name).Flag(PathOf(name)) ?? false;

    /// <summary>Returns a duration, given as a string such as <c>1m30s</c> or as a number of nanoseconds.</summary>
    public Duration Span(string name)
    {
        RawJson json = ValueOf(name);
        string text = json.Kind is JsonTokenType.Number ? Nanoseconds(json) : json.Text(PathOf(name));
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
        if (Find(name, JsonTokenType.StartObject) is not { } json)
        {
            return null;
        }

        Dictionary<string, string> map = new(StringComparer.Ordinal);
        long keyBytes = 0;
        string valuePath = $"each value of {PathOf(name)}";
        foreach (RawJsonMember member in json.Members())
        {
            if (keyBytes > keyBytesMax)
            {
                break;
            }

            string key = WellFormed(member.Name);
            if (!map.ContainsKey(key))
            {
                keyBytes += Encoding.UTF8.GetByteCount(key);
            }

            map[key] = WellFormed(member.Value.Text(valuePath));
        }

        return map;
    }

    /// <summary>Returns an object, or <see langword="null"/> if it is missing.</summary>
    public RequestFields? Fields(string name) => ValueOf(name) is { IsNull: false } json ? new(json, PathOf(name)) : null;

    /// <summary>Returns a list of strings.</summary>
    public string[] Texts(string name)
    {
        string elementPath = $"each element of {PathOf(name)}";
        return [.. ElementsOf(name).Select(element => element.Value.Text(elementPath))];
    }

    /// <summary>Returns the first object of a list, or <see langword="null"/> if the list is empty or missing.</summary>
    internal RequestFields? First(string name) =>
        ElementsOf(name).Select(element => new RequestFields(element.Value, $"{PathOf(name)}[0]")).FirstOrDefault();

    /// <summary>Returns the value of a member. If a name is duplicated, the last member wins.</summary>
    internal RawJson ValueOf(string name) => _members.LastOrDefault(member => member.NameEquals(name)).Value;

    private static bool IsKnown(RawJsonMember member, ReadOnlySpan<string> known)
    {
        foreach (string name in known)
        {
            if (member.NameEquals(name))
            {
                return true;
            }
        }

        return false;
    }

    // A number such as 2e10 is valid in JSON, but not in a duration.
    private static string Nanoseconds(RawJson number) =>
        decimal.TryParse(number.Bytes.Span, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal value)
            ? string.Create(CultureInfo.InvariantCulture, $"{value}ns")
            : Encoding.UTF8.GetString(number.Bytes.Span) + "ns";

    // An unpaired surrogate becomes U+FFFD, so keys that differ here also differ in UTF-8.
    private static string WellFormed(string text) => text.AsSpan().ContainsAnyInRange('\ud800', '\udfff')
        ? Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text))
        : text;

    private IEnumerable<RawJsonMember> ElementsOf(string name) => Find(name, JsonTokenType.StartArray)?.Members() ?? [];

    private RawJson? Find(string name, JsonTokenType kind)
    {
        RawJson json = ValueOf(name);
        return json.Is(kind, PathOf(name)) ? json : null;
    }

    private string PathOf(string name) => $"{_path}.{name}";
}
