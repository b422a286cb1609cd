using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace RaftSim.Http.Access.Policies;

/// <summary>Parses HCL 1, the language of Nomad's policies and variable specification files.</summary>
internal sealed partial class HclParser
{
    private const char End = '\0';

    private readonly string _text;
    private readonly bool _isStored;
    private readonly HclLimits _limits;
    private readonly List<string> _keys = [];
    private readonly StringBuilder _string = new();
    private readonly List<byte> _bytes = [];
    private int _pos;

    private HclParser(string text, bool isStored)
    {
        _text = text;
        _isStored = isStored;
        _limits = new(isStored);
    }

    private char Current => _pos < _text.Length ? _text[_pos] : End;

    /// <summary>Parses a document. Throws <see cref="FormatException"/> if it is invalid or exceeds a limit.</summary>
    /// <param name="text">The document.</param>
    /// <param name="isStored">Whether it is a stored policy, to which the rules for comments and size do not apply.</param>
    public static IReadOnlyList<HclItem> Read(string text, bool isStored = false) => text.Contains(End, StringComparison.Ordinal)
        ? throw new FormatException("the text has a null character: save it as UTF-8")
        : new HclParser(text, isStored).ReadItems(End, depth: 0);

    [GeneratedRegex(@"\G(-?(0[xX][0-9a-fA-F]+|[0-9]+(\.[0-9]*)?([eE][+-]?[0-9]+)?)|\.[0-9]+|true\b|false\b)",
        RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: -1)]
    private static partial Regex Literal { get; }

    private List<HclItem> ReadItems(char end, int depth)
    {
        List<HclItem> items = [];
        while (!Skip(end))
        {
            items.Add(ReadItem(depth));
            Skip(',');
        }

        return items;
    }

    private HclItem ReadItem(int depth)
    {
        _keys.Clear();
        while (Next() is '"' or '_' || char.IsLetter(Current))
        {
            _keys.Add(Current == '"' ? ReadString() : ReadName());
            _limits.CheckKeys(_keys);
        }

        string[] keys = _keys.Count > 0 ? [.. _keys] : throw SyntaxError("a name");
        bool hasValue = Next() == '{' || (keys.Length == 1 && Skip('='));
        string expected = keys.Length == 1 ? "'=' or '{'" : "'{'";
        return hasValue ? new(keys, ReadValue(depth)) : throw SyntaxError(expected);
    }

    private HclValue ReadValue(int depth)
    {
        if (Next() is '{' or '[' && depth == HclItem.DepthMax)
        {
            throw SyntaxError($"at most {HclItem.DepthMax} levels of blocks and lists");
        }

        _limits.CountValue();
        return Current switch
        {
            '{' when Skip('{') => new(Items: ReadItems('}', depth + 1)),
            '[' when Skip('[') => new(List: ReadList(depth + 1)),
            '"' => new(ReadString()),
            '<' => new(ReadHereDocument()),
            _ => new(ReadLiteral()),
        };
    }

    private List<HclValue> ReadList(int depth)
    {
        List<HclValue> list = [];
        while (!Skip(']'))
        {
            if (!Skip(','))
            {
                list.Add(ReadValue(depth));
                if (Next() is not (',' or ']'))
                {
                    throw SyntaxError("',' or ']'");
                }
            }
        }

        return list;
    }

    private string ReadName()
    {
        int start = _pos;
        while (char.IsLetterOrDigit(Current) || Current is '_' or '-' or '.')
        {
            _pos++;
        }

        string name = _text[start.._pos];
        if (name is "true" or "false")
        {
            _pos = start;
        }

        return _pos > start ? name : throw SyntaxError($"{name} in quotes");
    }

    private string ReadLiteral()
    {
        foreach (ValueMatch match in Literal.EnumerateMatches(_text, _pos))
        {
            _pos += match.Length;
            return _text[match.Index.._pos];
        }

        throw SyntaxError("a value, such as a string in double quotes");
    }

    // Quotes and line breaks within ${ } do not end a string, and escapes there stay as they are.
    private string ReadString()
    {
        _string.Clear();
        int braces = 0;
        for (_pos++; braces > 0 || Current != '"'; _pos++)
        {
            if (Current == End || (Current == '\n' && braces == 0))
            {
                throw SyntaxError("'\"'");
            }

            braces += Current switch
            {
                '{' when braces > 0 || _text[_pos - 1] == '$' => 1,
                '}' when braces > 0 => -1,
                _ => 0,
            };
            int start = _pos;
            (long code, bool isByte) = Current == '\\' ? ReadEscape() : (Current, false);
            if (braces > 0 || _pos == start)
            {
                FlushBytes().Append(_text, start, _pos + 1 - start);
            }
            else if (isByte)
            {
                _bytes.Add((byte)code);
            }
            else
            {
                // An unpaired surrogate or an out-of-range code point becomes U+FFFD.
                FlushBytes().Append(Rune.TryCreate((uint)code, out Rune rune) ? rune : Rune.ReplacementChar);
            }
        }

        _pos++;
        return FlushBytes().ToString();
    }

    // Several escaped bytes may be one character in UTF-8.
    private StringBuilder FlushBytes()
    {
        _string.Append(Encoding.UTF8.GetString(CollectionsMarshal.AsSpan(_bytes)));
        _bytes.Clear();
        return _string;
    }

    // Stops at the last character of the escape.
    private (long Code, bool IsByte) ReadEscape()
    {
        _pos++;
        int simple = "abfnrtv\\\"".IndexOf(Current, StringComparison.Ordinal);
        if (simple >= 0)
        {
            return ("\a\b\f\n\r\t\v\\\""[simple], true);
        }

        (int digits, int radix) = Current switch { 'x' => (2, 16), 'u' => (4, 16), 'U' => (8, 16), _ => (3, 8) };
        if (radix == 8)
        {
            _pos--;
        }

        long code = 0;
        for (int i = 0; i < digits; i++)
        {
            _pos++;
            int digit = "0123456789abcdef".IndexOf(char.ToLowerInvariant(Current), StringComparison.Ordinal);
            code = digit >= 0 && digit < radix ? (code * radix) + digit : throw SyntaxError("an escape such as \\n or \\u0041");
        }

        return (code, digits < 4 && code <= byte.MaxValue);
    }

    // A heredoc: <<NAME or <<-NAME, up to a line with that name. The dash strips that line's indentation from every line.
    private string ReadHereDocument()
    {
        ReadOnlySpan<char> start = ReadLine().TrimEnd('\r');
        ReadOnlySpan<char> name = start switch
        {
            ['<', '<', '-', .. var rest] => rest,
            ['<', '<', .. var rest] => rest,
            _ => [],
        };
        bool isName = !name.IsEmpty && name.ToArray().All(static letter => char.IsLetterOrDigit(letter) || letter == '_');
        int first = _pos;
        while (isName && Current != End)
        {
            int last = _pos;
            if (ReadLine().TrimStart().TrimEnd('\r').SequenceEqual(name))
            {
                return start[2] == '-' ? Unindent(_text[first..last], _text[last.._pos]) : _text[first..last];
            }
        }

        throw SyntaxError("lines between <<NAME and NAME");
    }

    // As in HCL 1, the text stays as it is if one of its lines, even an empty one, lacks the indentation.
    private static string Unindent(string text, string lastLine)
    {
        string indent = lastLine[..^lastLine.AsSpan().TrimStart().Length];
        string[] lines = text.Split('\n')[..^1];
        return Array.TrueForAll(lines, line => line.StartsWith(indent, StringComparison.Ordinal))
            ? string.Concat(lines.Select(line => line[indent.Length..] + "\n"))
            : text;
    }

    private ReadOnlySpan<char> ReadLine()
    {
        int start = _pos;
        int found = _text.IndexOf('\n', start);
        int end = found >= 0 ? found : _text.Length;
        _pos = Math.Min(end + 1, _text.Length);
        return _text.AsSpan(start, end - start);
    }

    private bool Skip(char symbol)
    {
        bool isNext = Next() == symbol;
        if (isNext && symbol != End)
        {
            _pos++;
        }

        return isNext;
    }

    // Returns the next character that is neither white space nor part of a comment.
    private char Next()
    {
        while (true)
        {
            switch (_text.AsSpan(_pos))
            {
                case [' ' or '\t' or '\r' or '\n', ..]:
                    _pos++;
                    break;
                case ['#', ..] or ['/', '/', ..]:
                    SkipLineComment();
                    break;
                case ['/', '*', .. var rest]:
                    int end = rest.IndexOf("*/");
                    _pos += end >= 0 ? end + "/**/".Length : throw SyntaxError("a comment that ends with */");
                    break;
                default:
                    return Current;
            }
        }
    }

    // HCL ends a comment only at a line feed, so it would hide the following lines if they end in carriage returns.
    private void SkipLineComment()
    {
        int start = _pos;
        if (ReadLine().TrimEnd().Contains('\r') && !_isStored)
        {
            _pos = start;
            throw SyntaxError("a comment that ends with a line feed (LF or CRLF), not with a carriage return alone");
        }
    }

    private FormatException SyntaxError(string expected)
    {
        int line = 1 + _text.AsSpan(0, _pos).Count('\n');
        string found = Current switch
        {
            End => "the end",
            '\n' or '\r' => "the end of the line",
            > ' ' and <= '~' => $"'{Current}'",
            _ => string.Create(CultureInfo.InvariantCulture, $"U+{(int)Current:X4}"),
        };
        return new(string.Create(CultureInfo.InvariantCulture, $"line {line}: expected {expected}, found {found}"));
    }
}
