using System.Text;

namespace RaftSim.Http.Access.Policies;

/// <summary>
/// Parses a policy as version 0.1 did: more leniently than Nomad, and only a subset of HCL. Stored policies depend on this
/// behavior, so it must not change.
/// </summary>
internal sealed class LegacyPolicyParser
{
    private const char End = '\0';
    private const int DepthMax = 8;

    private readonly string _text;
    private int _pos;

    private LegacyPolicyParser(string text) => _text = text;

    /// <summary>Returns the rules of a policy, or <see langword="null"/> if version 0.1 rejected it.</summary>
    public static PolicyRules? Read(string text)
    {
        try
        {
            return new LegacyPolicyParser(text).ReadBlocks();
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static PolicyRules RulesOf(string type, SortedDictionary<string, IReadOnlyList<string>> values)
    {
        if (type is "namespace" or "node_pool" or "quota" or "plugin" or "host_volume" or "dynamic_host_volume" or "sentinel")
        {
            return default;
        }

        string policy = string.Join(", ", values.GetValueOrDefault("policy", []));
        IReadOnlyList<string> capabilities = type is "operator" ? values.GetValueOrDefault("capabilities", []) : [];
        bool hasOnlyCapabilities = policy.Length == 0 && values.ContainsKey("capabilities");
        bool isValid = type is "operator" or "node" or "agent"
            && (policy is "read" or "write" or "deny" || hasOnlyCapabilities)
            && capabilities.All(static name => name is "snapshot-save");
        return isValid ? PolicyRules.Of(type, policy, capabilities) : throw new FormatException();
    }

    private PolicyRules ReadBlocks()
    {
        PolicyRules rules = default;
        bool isJson = Next() == '{';
        if (isJson)
        {
            _pos++;
        }

        while (Next() is not (End or '}'))
        {
            string type = ReadName();
            SortedDictionary<string, IReadOnlyList<string>> values = new(StringComparer.Ordinal);
            ReadBody(values, 0);
            rules = rules.With(RulesOf(type, values));
        }

        if (isJson)
        {
            Expect('}');
        }

        return Next() == End ? rules : throw new FormatException();
    }

    // Skips labels, = or : before the braces: namespace "default" { … }, "operator": { … }.
    private void ReadBody(SortedDictionary<string, IReadOnlyList<string>>? values, int depth)
    {
        while (Next() is '"' or '=' or ':')
        {
            if (Next() == '"')
            {
                ReadString();
            }
            else
            {
                _pos++;
            }
        }

        Expect('{');
        while (Next() != '}')
        {
            string name = ReadName();
            char symbol = Next();
            bool isValue = symbol is '=' or ':';
            if (isValue)
            {
                _pos++;
            }

            if (!isValue || Next() == '{')
            {
                if (depth == DepthMax)
                {
                    throw new FormatException();
                }

                ReadBody(null, depth + 1);
                continue;
            }

            List<string> read = ReadValue();
            if (values is not null)
            {
                values[name] = read;
            }
        }

        Expect('}');
    }

    private List<string> ReadValue()
    {
        if (Next() != '[')
        {
            return [ReadString()];
        }

        _pos++;
        List<string> values = [];
        while (Next() != ']')
        {
            values.Add(ReadString());
        }

        _pos++;
        return values;
    }

    private string ReadName()
    {
        if (Next() == '"')
        {
            return ReadString();
        }

        int start = _pos;
        while (_pos < _text.Length && (char.IsAsciiLetterOrDigit(_text[_pos]) || _text[_pos] is '_' or '-'))
        {
            _pos++;
        }

        return _pos > start ? _text[start.._pos] : throw new FormatException();
    }

    private string ReadString()
    {
        Expect('"');
        StringBuilder value = new();
        while (_pos < _text.Length && _text[_pos] is not ('"' or '\n'))
        {
            if (_text[_pos] == '\\' && _pos + 1 < _text.Length)
            {
                _pos++;
            }

            value.Append(_text[_pos++]);
        }

        Expect('"');
        return value.ToString();
    }

    private void Expect(char expected)
    {
        if (Next() != expected)
        {
            throw new FormatException();
        }

        _pos++;
    }

    // Returns the next significant character. Spaces, commas, semicolons and comments are skipped.
    private char Next()
    {
        while (_pos < _text.Length)
        {
            if (_text[_pos] is ',' or ';' or '\uFEFF' || char.IsWhiteSpace(_text[_pos]))
            {
                _pos++;
            }
            else if (IsAt("#") || IsAt("//"))
            {
                SkipThrough("\n");
            }
            else if (IsAt("/*"))
            {
                SkipThrough("*/");
            }
            else
            {
                return _text[_pos];
            }
        }

        return End;
    }

    private bool IsAt(string symbol) => string.CompareOrdinal(_text, _pos, symbol, 0, symbol.Length) == 0;

    private void SkipThrough(string symbol)
    {
        int end = _text.IndexOf(symbol, _pos, StringComparison.Ordinal);
        _pos = end < 0 ? _text.Length : end + symbol.Length;
    }
}
