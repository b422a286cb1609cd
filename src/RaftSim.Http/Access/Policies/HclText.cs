using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace RaftSim.Http.Access.Policies;

/// <summary>Parses HCL 1, the language of Nomad's policies and variable specification files.</summary>
internal sealed partial class HclText
{
    private const char End = '\0';

    private readonly string _text;
    private readonly List<string> _keys = [];
    private readonly StringBuilder _string = new();
    private readonly List<byte> _bytes = [];
    private int _at;

    private HclText(string text) => _text = text;

    private char Current => _at < _text.Length ? _text[_at] : End;

    /// <summary>Parses a document. Throws <see cref="FormatException"/> with the line number if it is invalid.</summary>
    public static IReadOnlyList<HclItem> Read(string text)
    {
        if (text.StartsWith('\uFEFF') || text.Contains(End, StringComparison.Ordinal))
        {
            throw new FormatException("the text has a byte order mark or a null character: save it as UTF-8 without a mark");
        }

        return new HclText(text).ReadItems(End, depth: 0);
    }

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
        }

        string[] keys = _keys.Count > 0 ? [.. _keys] : throw Wrong("a name");
        return Next() == '{' || (keys.Length == 1 && Skip('='))
            ? new(keys, ReadValue(depth))
            : throw Wrong(keys.Length == 1 ? "'=' or '{'" : "'{'");
    }

    private HclValue ReadValue(int depth)
    {
        if (Next() is '{' or '[' && depth == HclItem.DepthMax)
        {
            throw Wrong($"at most {HclItem.DepthMax} levels of blocks and lists");
        }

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
                    throw Wrong("',' or ']'");
                }
            }
        }

        return list;
    }

    private string ReadName()
    {
        int start = _at;
        while (char.IsLetterOrDigit(Current) || Current is '_' or '-' or '.')
        {
            _at++;
        }

        string name = _text[start.._at];
        _at = name is "true" or "false" ? start : _at;
        return _at > start ? name : throw Wrong($"{name} in quotes");
    }

    private string ReadLiteral()
    {
        foreach (ValueMatch match in Literal.EnumerateMatches(_text, _at))
        {
            _at += match.Length;
            return _text[match.Index.._at];
        }

        throw Wrong("a value, such as a string in double quotes");
    }

    // Quotes and line breaks within ${ } do not end a string, and escapes there stay as they are.
    private string ReadString()
    {
        _string.Clear();
        int braces = 0;
        for (_at++; braces > 0 || Current != '"'; _at++)
        {
            if (Current == End || (Current == '\n' && braces == 0))
            {
                throw Wrong("'\"'");
            }

            braces += Current switch
            {
                '{' when braces > 0 || _text[_at - 1] == '$' => 1,
                '}' when braces > 0 => -1,
                _ => 0,
            };
            int start = _at;
            (long code, bool isByte) = Current == '\\' ? ReadEscape() : (Current, false);
            if (braces > 0 || _at == start)
            {
                Flushed().Append(_text, start, _at + 1 - start);
            }
            else if (isByte)
            {
                _bytes.Add((byte)code);
            }
            else
            {
                // An unpaired surrogate or an out-of-range code point becomes U+FFFD.
                Flushed().Append((Rune.TryCreate((uint)code, out Rune rune) ? rune : Rune.ReplacementChar).ToString());
            }
        }

        _at++;
        return Flushed().ToString();
    }

    // Several escaped bytes may be one character in UTF-8.
    private StringBuilder Flushed()
    {
        _string.Append(Encoding.UTF8.GetString(CollectionsMarshal.AsSpan(_bytes)));
        _bytes.Clear();
        return _string;
    }

    // Stops at the last character of the escape.
    private (long Code, bool IsByte) ReadEscape()
    {
        _at++;
        if ("abfnrtv\\\"".IndexOf(Current, StringComparison.Ordinal) is >= 0 and var simple)
        {
            return ("\a\b\f\n\r\t\v\\\""[simple], true);
        }

        (int digits, int radix) = Current switch { 'x' => (2, 16), 'u' => (4, 16), 'U' => (8, 16), _ => (3, 8) };
        _at -= radix == 8 ? 1 : 0;
        long code = 0;
        for (int i = 0; i < digits; i++)
        {
            _at++;
            int digit = "0123456789abcdef".IndexOf(char.ToLowerInvariant(Current), StringComparison.Ordinal);
            code = digit >= 0 && digit < radix ? (code * radix) + digit : throw Wrong("an escape such as \\n or \\u0041");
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
        int first = _at;
        while (isName && Current != End)
        {
            int last = _at;
            if (ReadLine().TrimStart().TrimEnd('\r').SequenceEqual(name))
            {
                return start[2] == '-' ? Unindent(_text[first..last], _text[last.._at]) : _text[first..last];
            }
        }

        throw Wrong("lines between <<NAME and NAME");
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
        int start = _at;
        int end = _text.IndexOf('\n', start) is >= 0 and var found ? found : _text.Length;
        _at = Math.Min(end + 1, _text.Length);
        return _text.AsSpan(start, end - start);
    }

    private bool Skip(char mark)
    {
        bool isNext = Next() == mark;
        _at += isNext && mark != End ? 1 : 0;
        return isNext;
    }

    // Returns the next character that is neither white space nor part of a comment.
    private char Next()
    {
        while (true)
        {
            switch (_text.AsSpan(_at))
            {
                case [' ' or '\t' or '\r' or '\n', ..]:
                    _at++;
                    break;
                case ['#', ..] or ['/', '/', ..]:
                    ReadLine();
                    break;
                case ['/', '*', .. var rest]:
                    int end = rest.IndexOf("*/");
                    _at += end >= 0 ? end + "/**/".Length : throw Wrong("a comment that ends with */");
                    break;
                default:
                    return Current;
            }
        }
    }

    private FormatException Wrong(string wanted)
    {
        int line = 1 + _text.AsSpan(0, _at).Count('\n');
        string found = Current switch
        {
            End => "the end",
            '\n' or '\r' => "the end of the line",
            > ' ' and <= '~' => $"'{Current}'",
            _ => string.Create(CultureInfo.InvariantCulture, $"U+{(int)Current:X4}"),
        };
        return new(string.Create(CultureInfo.InvariantCulture, $"line {line}: expected {wanted}, found {found}"));
    }
}
