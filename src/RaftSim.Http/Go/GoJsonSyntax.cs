using System.Text;

namespace RaftSim.Http.Go;

/// <summary>
/// Finds the first JSON value of a body. Reports the same error messages as Go's decoder, which checks the syntax of the whole
/// value before it uses any part of it. Bytes after the value are ignored. Source: Go encoding/json.
/// </summary>
internal ref struct GoJsonSyntax
{
    /// <summary>The error for a body that contains only white space.</summary>
    public const string Eof = "EOF";

    /// <summary>The error for a body that ends inside a value.</summary>
    public const string UnexpectedEof = "unexpected EOF";

    private const int DepthMax = 10_000;

    private readonly ReadOnlySpan<byte> _data;
    private readonly Stack<bool> _insideObject;
    private int _position;
    private string? _error;

    private GoJsonSyntax(ReadOnlySpan<byte> data)
    {
        _data = data;
        _insideObject = new();
    }

    private enum Expect
    {
        Value,
        ValueOrEnd,
        Name,
        NameOrEnd,
        Colon,
        CommaOrEnd,
    }

    /// <summary>Finds the first value, without the white space around it. If this fails, returns false and the error.</summary>
    public static bool TryFindValue(ReadOnlySpan<byte> data, out ReadOnlySpan<byte> value, out string error)
    {
        GoJsonSyntax syntax = new(data);
        syntax.SkipSpace();
        int start = syntax._position;
        value = default;
        error = start == data.Length ? Eof : syntax.Scan() ?? "";
        if (error.Length > 0)
        {
            return false;
        }

        value = data[start..syntax._position];
        return true;
    }

    // Reads one token per step. A stack replaces recursion, so that deeply nested input cannot exhaust the call stack.
    private string? Scan()
    {
        Expect expect = Expect.Value;
        do
        {
            SkipSpace();
            if (_position == _data.Length)
            {
                return UnexpectedEof;
            }

            expect = expect switch
            {
                Expect.Value or Expect.ValueOrEnd => Value(orEnd: expect == Expect.ValueOrEnd),
                Expect.Name or Expect.NameOrEnd => Name(orEnd: expect == Expect.NameOrEnd),
                Expect.Colon => Colon(),
                _ => CommaOrEnd(),
            };
        }
        while (_error is null && (_insideObject.Count > 0 || expect != Expect.CommaOrEnd));

        return _error;
    }

    private Expect Value(bool orEnd)
    {
        switch (_data[_position])
        {
            case (byte)']' when orEnd:
                return End();
            case (byte)'{':
                return Begin(isObject: true);
            case (byte)'[':
                return Begin(isObject: false);
            case (byte)'"':
                StringLiteral();
                break;
            case (byte)'t':
                Literal("true"u8);
                break;
            case (byte)'f':
                Literal("false"u8);
                break;
            case (byte)'n':
                Literal("null"u8);
                break;
            case (byte)'-' or (>= (byte)'0' and <= (byte)'9'):
                Number();
                break;
            default:
                Invalid("looking for beginning of value");
                break;
        }

        return Expect.CommaOrEnd;
    }

    private Expect Begin(bool isObject)
    {
        _insideObject.Push(isObject);
        if (_insideObject.Count > DepthMax)
        {
            Invalid("exceeded max depth");
        }

        _position++;
        return isObject ? Expect.NameOrEnd : Expect.ValueOrEnd;
    }

    private Expect End()
    {
        _position++;
        _insideObject.Pop();
        return Expect.CommaOrEnd;
    }

    private Expect Name(bool orEnd)
    {
        switch (_data[_position])
        {
            case (byte)'}' when orEnd:
                return End();
            case (byte)'"':
                StringLiteral();
                break;
            default:
                Invalid("looking for beginning of object key string");
                break;
        }

        return Expect.Colon;
    }

    private Expect Colon()
    {
        if (_data[_position] == ':')
        {
            _position++;
        }
        else
        {
            Invalid("after object key");
        }

        return Expect.Value;
    }

    private Expect CommaOrEnd()
    {
        bool isObject = _insideObject.Peek();
        byte next = _data[_position];
        if (next == (isObject ? '}' : ']'))
        {
            return End();
        }

        if (next == ',')
        {
            _position++;
        }
        else
        {
            Invalid(isObject ? "after object key:value pair" : "after array element");
        }

        return isObject ? Expect.Name : Expect.Value;
    }

    private void StringLiteral()
    {
        _position++;
        while (_error is null && _position < _data.Length)
        {
            byte next = _data[_position];
            if (next == '"')
            {
                _position++;
                return;
            }

            if (next < ' ')
            {
                Invalid("in string literal");
            }
            else if (next == '\\')
            {
                _position++;
                Escape();
            }
            else
            {
                _position++;
            }
        }

        _error ??= UnexpectedEof;
    }

    private void Escape()
    {
        if (_position == _data.Length || !"\"\\/bfnrtu"u8.Contains(_data[_position]))
        {
            Invalid("in string escape code");
            return;
        }

        bool isHex = _data[_position++] == 'u';
        for (int i = 0; isHex && i < 4 && _error is null; i++)
        {
            if (_position < _data.Length && char.IsAsciiHexDigit((char)_data[_position]))
            {
                _position++;
            }
            else
            {
                Invalid("in \\u hexadecimal character escape");
            }
        }
    }

    private void Literal(ReadOnlySpan<byte> literal)
    {
        _position++;
        for (int i = 1; i < literal.Length && _error is null; i++)
        {
            if (_position < _data.Length && _data[_position] == literal[i])
            {
                _position++;
            }
            else
            {
                Invalid($"in literal {Encoding.ASCII.GetString(literal)} (expecting '{(char)literal[i]}')");
            }
        }
    }

    private void Number()
    {
        if (_data[_position] == '-')
        {
            _position++;
        }

        // No digit may follow a leading zero. If one does, the next step finds it where a comma or an end is expected,
        // and reports it.
        if (_position < _data.Length && _data[_position] == '0')
        {
            _position++;
        }
        else
        {
            Digits("in numeric literal");
        }

        if (_error is null && _position < _data.Length && _data[_position] == '.')
        {
            _position++;
            Digits("after decimal point in numeric literal");
        }

        if (_error is null && _position < _data.Length && _data[_position] is (byte)'e' or (byte)'E')
        {
            _position++;
            if (_position < _data.Length && _data[_position] is (byte)'+' or (byte)'-')
            {
                _position++;
            }

            Digits("in exponent of numeric literal");
        }
    }

    private void Digits(string context)
    {
        int start = _position;
        while (_position < _data.Length && char.IsAsciiDigit((char)_data[_position]))
        {
            _position++;
        }

        if (_position == start)
        {
            Invalid(context);
        }
    }

    private void SkipSpace()
    {
        while (_position < _data.Length && _data[_position] is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n')
        {
            _position++;
        }
    }

    private void Invalid(string context) => _error = _position == _data.Length
        ? UnexpectedEof
        : $"invalid character {Strconv.QuoteByte(_data[_position])} {context}";
}
