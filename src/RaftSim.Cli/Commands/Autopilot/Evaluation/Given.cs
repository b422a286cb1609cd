using System.Globalization;
using System.Numerics;
using System.Text.Json;
using RaftSim.Http.Go;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// A JSON value from an input line, with its path. For a missing or null value, each accessor returns its default. For a value of
/// the wrong type or out of range, it throws a <see cref="UsageException"/> that names the path, the value and the violated rule.
/// </summary>
internal readonly struct Given
{
    private const int ShownMax = 60;
    private const NumberStyles Whole =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    private readonly JsonElement _value;
    private readonly string _place;

    /// <summary>Wraps the root element of a line, which must be an object.</summary>
    public Given(JsonElement line) : this(line, "")
    {
        if (line.ValueKind != JsonValueKind.Object)
        {
            throw Wrong("must be a JSON object");
        }
    }

    private Given(JsonElement value, string place)
    {
        _value = value;
        _place = place;
    }

    /// <summary>Whether the value is missing or null.</summary>
    public bool IsMissing => _value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    /// <summary>Whether the value is a string.</summary>
    public bool IsText => _value.ValueKind == JsonValueKind.String;

    /// <summary>Whether the value is a number.</summary>
    public bool IsNumber => _value.ValueKind == JsonValueKind.Number;

    /// <summary>Returns a property of an object.</summary>
    public Given this[string name]
    {
        get
        {
            JsonElement member = default;
            if (Is(JsonValueKind.Object, "must be an object"))
            {
                _value.TryGetProperty(name, out member);
            }

            return new(member, Below(name));
        }
    }

    /// <summary>Returns the same value, or throws if it is missing.</summary>
    public Given Needed() => IsMissing ? throw new UsageException($"{_place}: must be given") : this;

    /// <summary>Returns all properties of an object.</summary>
    public IReadOnlyList<(string Name, Given Value)> Members()
    {
        var members = new List<(string, Given)>();
        if (Is(JsonValueKind.Object, "must be an object"))
        {
            foreach (JsonProperty member in _value.EnumerateObject())
            {
                members.Add((member.Name, new(member.Value, Below(member.Name))));
            }
        }

        return members;
    }

    /// <summary>Returns every element of an array.</summary>
    public IReadOnlyList<Given> Items()
    {
        var items = new List<Given>();
        if (Is(JsonValueKind.Array, "must be an array"))
        {
            foreach (JsonElement item in _value.EnumerateArray())
            {
                items.Add(new(item, $"{_place}[{items.Count}]"));
            }
        }

        return items;
    }

    /// <summary>Reads a string; returns an empty string if the value is missing.</summary>
    public string Text()
    {
        if (!Is(JsonValueKind.String, "must be a string"))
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
            throw new UsageException(Wrong("must be a valid Unicode string").Message, e);
        }
    }

    /// <summary>Reads the id of a server, which must not be empty.</summary>
    public ServerId Id() => Text() is { Length: > 0 } id ? new(id) : throw Wrong("must be a non-empty server id");

    /// <summary>Reads a boolean.</summary>
    public bool Flag(bool byDefault = false) => _value.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => IsMissing ? byDefault : throw Wrong("must be true or false"),
    };

    /// <summary>Reads an unsigned 64-bit integer.</summary>
    public ulong Count(ulong byDefault = 0)
    {
        if (IsMissing)
        {
            return byDefault;
        }

        return TryWhole(out ulong count)
            ? count
            : throw Wrong($"must be a whole number from 0 to {ulong.MaxValue}");
    }

    /// <summary>Reads a non-negative <c>int</c>.</summary>
    public int SmallCount()
    {
        if (IsMissing)
        {
            return 0;
        }

        return TryWhole(out int count) && count >= 0
            ? count
            : throw Wrong($"must be a whole number from 0 to {int.MaxValue}");
    }

    /// <summary>Reads a duration: integer nanoseconds, or a Go duration string.</summary>
    public Duration Length(Duration byDefault = default)
    {
        if (IsMissing)
        {
            return byDefault;
        }

        if (TryWhole(out long nanos))
        {
            return new(nanos);
        }

        return IsText && Duration.TryParse(Text(), out Duration length, out _)
            ? length
            : throw Wrong("must be whole nanoseconds, or a duration such as 200ms, 10s or 1m30s");
    }

    /// <summary>Reads an RFC 3339 timestamp; returns Go's zero time if the value is missing.</summary>
    public WallTime Moment()
    {
        if (IsMissing)
        {
            return WallTime.None;
        }

        return IsText && GivenTime.TryParse(Text(), out WallTime time)
            ? time
            : throw Wrong($"must be an RFC 3339 time from 1678 to 2261, or {GoTime.Zero}");
    }

    /// <summary>Creates the exception for a value that fails validation.</summary>
    public UsageException Wrong(string rule)
    {
        string shown = IsMissing ? "" : Shorten(_value.GetRawText());
        return new($"{string.Join(' ', new[] { _place, shown }.Where(part => part.Length > 0))}: {rule}");
    }

    /// <summary>Truncates a long string for display, without splitting a surrogate pair.</summary>
    public static string Shorten(string text)
    {
        int end = text.Length > ShownMax && char.IsHighSurrogate(text[ShownMax - 1]) ? ShownMax - 1 : ShownMax;
        return text.Length > ShownMax ? $"{text[..end]}…" : text;
    }

    // Some programs write large integers as 1e8 or 100.0.
    private bool TryWhole<T>(out T number)
        where T : struct, INumberBase<T>
    {
        number = default;
        return IsNumber && T.TryParse(_value.GetRawText(), Whole, CultureInfo.InvariantCulture, out number);
    }

    // Returns whether the value is present; throws if it has another kind.
    private bool Is(JsonValueKind kind, string rule) =>
        IsMissing || _value.ValueKind == kind ? !IsMissing : throw Wrong(rule);

    private string Below(string name) => _place.Length == 0 ? name : $"{_place}.{name}";
}
