using System.Globalization;
using System.Text;

namespace RaftSim.Http.Go;

/// <summary>Walks the members of a JSON object that <see cref="GoJsonSyntax"/> has accepted.</summary>
internal ref struct GoJsonReader(ReadOnlySpan<byte> value)
{
    private readonly ReadOnlySpan<byte> _data = value;
    private int _position = 1;
    private ReadOnlySpan<byte> _quotedName;

    /// <summary>The name of the current member, unescaped.</summary>
    public readonly string Name => Unquote(_quotedName);

    /// <summary>The value of the current member in its original form.</summary>
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>Returns the kind of a value as Go's errors name it. A missing value counts as null.</summary>
    public static string KindOf(ReadOnlySpan<byte> json) => (json.IsEmpty ? 'n' : (char)json[0]) switch
    {
        '{' => "object",
        '[' => "array",
        '"' => "string",
        't' or 'f' => "bool",
        'n' => "null",
        _ => "number",
    };

    /// <summary>Whether the current member has this name, ignoring case. Allocation-free for most names.</summary>
    public readonly bool NameEquals(string name)
    {
        ReadOnlySpan<byte> raw = _quotedName[1..^1];
        if (Ascii.IsValid(raw) && !raw.Contains((byte)'\\'))
        {
            return Ascii.EqualsIgnoreCase(raw, name);
        }

        int escapedLengthMax = name.Length * "\\u0000".Length;
        return raw.Length <= escapedLengthMax && Name.Equals(name, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Moves to the next member; returns false after the last one.</summary>
    public bool MoveNext()
    {
        SkipSpace(out byte next);
        if (next == ',')
        {
            _position++;
            SkipSpace(out next);
        }

        if (next == '}')
        {
            return false;
        }

        _quotedName = ReadValue();
        SkipSpace(out _);
        _position++;
        SkipSpace(out _);
        Value = ReadValue();
        return true;
    }

    /// <summary>Unescapes a JSON string. As in Go, invalid Unicode becomes U+FFFD instead of an error.</summary>
    public static string Unquote(ReadOnlySpan<byte> quoted)
    {
        ReadOnlySpan<byte> rest = quoted[1..^1];
        if (!rest.Contains((byte)'\\'))
        {
            return Encoding.UTF8.GetString(rest);
        }

        StringBuilder text = new(rest.Length);
        for (int escape = rest.IndexOf((byte)'\\'); escape >= 0; escape = rest.IndexOf((byte)'\\'))
        {
            text.Append(Encoding.UTF8.GetString(rest[..escape]));
            byte kind = rest[escape + 1];
            rest = rest[(escape + 2)..];
            if (kind == 'u')
            {
                const NumberStyles Hex = NumberStyles.AllowHexSpecifier;
                text.Append((char)ushort.Parse(rest[..4], Hex, CultureInfo.InvariantCulture));
                rest = rest[4..];
            }
            else
            {
                text.Append(kind switch
                {
                    (byte)'b' => '\b',
                    (byte)'f' => '\f',
                    (byte)'n' => '\n',
                    (byte)'r' => '\r',
                    (byte)'t' => '\t',
                    _ => (char)kind,
                });
            }
        }

        return text.Append(Encoding.UTF8.GetString(rest)).ToString();
    }

    private void SkipSpace(out byte next)
    {
        while (_data[_position] is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n')
        {
            _position++;
        }

        next = _data[_position];
    }

    private ReadOnlySpan<byte> ReadValue()
    {
        int start = _position;
        int depth = 0;
        do
        {
            switch (_data[_position])
            {
                case (byte)'"':
                    SkipString();
                    break;
                case (byte)'{' or (byte)'[':
                    depth++;
                    _position++;
                    break;
                case (byte)'}' or (byte)']':
                    depth--;
                    _position++;
                    break;
                case (byte)',' or (byte)':' or (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n':
                    _position++;
                    break;
                default:
                    SkipLiteral();
                    break;
            }
        }
        while (depth > 0);

        return _data[start.._position];
    }

    private void SkipString()
    {
        for (_position++; _data[_position] != '"'; _position++)
        {
            if (_data[_position] == '\\')
            {
                _position++;
            }
        }

        _position++;
    }

    private void SkipLiteral()
    {
        while (_data[_position] is not ((byte)',' or (byte)':' or (byte)'}' or (byte)']'
            or (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n'))
        {
            _position++;
        }
    }
}
