using System.Globalization;
using System.Numerics;
using System.Text.Json;
using RaftSim.Http.Go;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// A JSON value from an input line, with its path. For a missing or null value, each accessor returns its default. For a value of
/// the wrong type or out of range, it throws a <see cref="UsageException"/> that names the path, the value and the violated rule.
/// </summary>
internal readonly struct JsonInput
{
    private const int PreviewMax = 60;
    private const NumberStyles IntegerStyles =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    private readonly JsonElement _value;
    private readonly string _path;

    /// <summary>Wraps the root element of a line, which must be an object.</summary>
    public JsonInput(JsonElement line) : this(line, "")
    {
        if (line.ValueKind != JsonValueKind.Object)
        {
            throw Invalid("must be a JSON object");
        }
    }

    private JsonInput(JsonElement value, string path)
    {
        _value = value;
        _path = path;
    }

    /// <summary>Whether the value is missing or null.</summary>
    public bool IsMissing => _value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    /// <summary>Whether the value is a string.</summary>
    public bool IsString => _value.ValueKind == JsonValueKind.String;

    /// <summary>Whether the value is a number.</summary>
    public bool IsNumber => _value.ValueKind == JsonValueKind.Number;

    /// <summary>Returns a property of an object.</summary>
    public JsonInput this[string name]
    {
        get
        {
            JsonElement member = default;
            if (IsPresentAs(JsonValueKind.Object, "must be an object"))
            {
                _value.TryGetProperty(name, out member);
            }

            return new(member, ChildPath(name));
        }
    }

    /// <summary>Returns the same value, or throws if it is missing.</summary>
    public JsonInput Required() => IsMissing ? throw new UsageException($"{_path}: must be given") : this;

    /// <summary>Returns all properties of an object.</summary>
    public IReadOnlyList<(string Name, JsonInput Value)> Properties()
    {
        var members = new List<(string, JsonInput)>();
        if (IsPresentAs(JsonValueKind.Object, "must be an object"))
        {
            foreach (JsonProperty member in _value.EnumerateObject())
            {
                members.Add((member.Name, new(member.Value, ChildPath(member.Name))));
            }
        }

        return members;
    }

    /// <summary>Returns every element of an array.</summary>
    public IReadOnlyList<JsonInput> Items()
    {
        var items = new List<JsonInput>();
        if (IsPresentAs(JsonValueKind.Array, "must be an array"))
        {
            foreach (JsonElement item in _value.EnumerateArray())
            {
                items.Add(new(item, $"{_path}[{items.Count}]"));
            }
        }

        return items;
    }

    /// <summary>Reads a string; returns an empty string if the value is missing.</summary>
    public string AsString()
    {
        if (!IsPresentAs(JsonValueKind.String, "must be a string"))
        {
            return "";
        }

        try
        {
            return _value.GetString()!;
        }
        catch (InvalidOperationException e)
        {
            // An escape may encode a lone surrogate.
            throw new UsageException(Invalid("must be a valid Unicode string").Message, e);
        }
    }

    /// <summary>Reads the id of a server, which must not be empty.</summary>
    public ServerId AsServerId() => AsString() is { Length: > 0 } id ? new(id) : throw Invalid("must be a non-empty server id");

    /// <summary>Reads a boolean.</summary>
    public bool AsBool(bool defaultValue = false) => _value.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => IsMissing ? defaultValue : throw Invalid("must be true or false"),
    };

    /// <summary>Reads an unsigned 64-bit integer.</summary>
    public ulong AsUInt64(ulong defaultValue = 0)
    {
        if (IsMissing)
        {
            return defaultValue;
        }

        return TryParseInteger(out ulong count)
            ? count
            : throw Invalid($"must be a whole number from 0 to {ulong.MaxValue}");
    }

    /// <summary>Reads a non-negative <c>int</c>.</summary>
    public int AsCount()
    {
        if (IsMissing)
        {
            return 0;
        }

        return TryParseInteger(out int count) && count >= 0
            ? count
            : throw Invalid($"must be a whole number from 0 to {int.MaxValue}");
    }

    /// <summary>Reads a duration: integer nanoseconds, or a Go duration string.</summary>
    public Duration AsDuration(Duration defaultValue = default)
    {
        if (IsMissing)
        {
            return defaultValue;
        }

        if (TryParseInteger(out long nanos))
        {
            return new(nanos);
        }

        return IsString && Duration.TryParse(AsString(), out Duration duration, out _)
            ? duration
            : throw Invalid("must be whole nanoseconds, or a duration such as 200ms, 10s or 1m30s");
    }

    /// <summary>Reads an RFC 3339 timestamp; returns Go's zero time if the value is missing.</summary>
    public WallTime AsTime()
    {
        if (IsMissing)
        {
            return WallTime.None;
        }

        return IsString && Rfc3339Time.TryParse(AsString(), out WallTime time)
            ? time
            : throw Invalid($"must be an RFC 3339 time from 1678 to 2261, or {GoTime.Zero}");
    }

    /// <summary>Creates the exception for a value that fails validation.</summary>
    public UsageException Invalid(string rule)
    {
        string preview = IsMissing ? "" : Truncate(_value.GetRawText());
        return new($"{string.Join(' ', new[] { _path, preview }.Where(part => part.Length > 0))}: {rule}");
    }

    /// <summary>Truncates a long string for display, without splitting a surrogate pair.</summary>
    public static string Truncate(string text)
    {
        int end = text.Length > PreviewMax && char.IsHighSurrogate(text[PreviewMax - 1]) ? PreviewMax - 1 : PreviewMax;
        return text.Length > PreviewMax ? $"{text[..end]}…" : text;
    }

    // Some programs write large integers as 1e8 or 100.0.
    private bool TryParseInteger<T>(out T number)
        where T : struct, INumberBase<T>
    {
        number = default;
        return IsNumber && T.TryParse(_value.GetRawText(), IntegerStyles, CultureInfo.InvariantCulture, out number);
    }

    // Returns whether the value is present; throws if it has another kind.
    private bool IsPresentAs(JsonValueKind kind, string rule)
    {
        bool isPresent = !IsMissing;
        return isPresent && _value.ValueKind != kind ? throw Invalid(rule) : isPresent;
    }

    private string ChildPath(string name) => _path.Length == 0 ? name : $"{_path}.{name}";
}
