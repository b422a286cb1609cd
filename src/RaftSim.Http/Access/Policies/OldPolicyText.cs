using System.Text;

namespace RaftSim.Http.Access.Policies;

/// <summary>
/// Parses a policy as version 0.1 did: more leniently than Nomad, and only a subset of HCL. Stored policies depend on this
/// behavior, so it must not change.
/// </summary>
internal sealed class OldPolicyText
{
    private const char End = '\0';
    private const int DepthMax = 8;

    private readonly string _text;
    private int _at;

    private OldPolicyText(string text) => _text = text;

    /// <summary>Returns the rules of a policy, or <see langword="null"/> if version 0.1 refused it.</summary>
    public static PolicyRules? Read(string text)
    {
        try
        {
            return new OldPolicyText(text).ReadBlocks();
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Writes rules so that <see cref="Read"/> returns their permissions. Only the denial of a single capability is lost.
    /// </summary>
    public static string Write(PolicyRules rules)
    {
        string snapshots = rules.Rights.HasFlag(AccessRights.SnapshotSave) ? "\"snapshot-save\"" : "";
        return Block("operator", AccessRights.OperatorRead, AccessRights.OperatorWrite)
            + $"operator {{ capabilities = [{snapshots}] }}\n"
            + Block("node", AccessRights.NodeRead, AccessRights.NodeWrite)
            + Block("agent", AccessRights.AgentRead, AccessRights.AgentWrite);

        string Block(string type, AccessRights read, AccessRights write) => rules switch
        {
            _ when rules.Denies.HasFlag(read) => $"{type} {{ policy = \"deny\" }}\n",
            _ when rules.Allows.HasFlag(write) => $"{type} {{ policy = \"write\" }}\n",
            _ when rules.Allows.HasFlag(read) => $"{type} {{ policy = \"read\" }}\n",
            _ => "",
        };
    }

    private static PolicyRules RulesOf(string type, SortedDictionary<string, IReadOnlyList<string>> values)
    {
        if (type is "namespace" or "node_pool" or "quota" or "plugin" or "host_volume" or "dynamic_host_volume" or "sentinel")
        {
            return default;
        }

        string policy = string.Join(", ", values.GetValueOrDefault("policy", []));
        IReadOnlyList<string> capabilities = type is "operator" ? values.GetValueOrDefault("capabilities", []) : [];
        bool isValid = type is "operator" or "node" or "agent"
            && (policy is "read" or "write" or "deny" || (policy.Length == 0 && values.ContainsKey("capabilities")))
            && capabilities.All(static name => name is "snapshot-save");
        return isValid ? PolicyRules.Of(type, policy, capabilities) : throw new FormatException();
    }

    private PolicyRules ReadBlocks()
    {
        PolicyRules rules = default;
        bool isJson = Next() == '{';
        _at += isJson ? 1 : 0;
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
                _at++;
            }
        }

        Expect('{');
        while (Next() != '}')
        {
            string name = ReadName();
            char mark = Next();
            bool isValue = mark is '=' or ':';
            _at += isValue ? 1 : 0;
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

        _at++;
        List<string> values = [];
        while (Next() != ']')
        {
            values.Add(ReadString());
        }

        _at++;
        return values;
    }

    private string ReadName()
    {
        if (Next() == '"')
        {
            return ReadString();
        }

        int start = _at;
        while (_at < _text.Length && (char.IsAsciiLetterOrDigit(_text[_at]) || _text[_at] is '_' or '-'))
        {
            _at++;
        }

        return _at > start ? _text[start.._at] : throw new FormatException();
    }

    private string ReadString()
    {
        Expect('"');
        StringBuilder value = new();
        while (_at < _text.Length && _text[_at] is not ('"' or '\n'))
        {
            _at += _text[_at] == '\\' && _at + 1 < _text.Length ? 1 : 0;
            value.Append(_text[_at++]);
        }

        Expect('"');
        return value.ToString();
    }

    private void Expect(char wanted)
    {
        if (Next() != wanted)
        {
            throw new FormatException();
        }

        _at++;
    }

    // Returns the next significant character. Spaces, commas, semicolons and comments are skipped.
    private char Next()
    {
        while (_at < _text.Length)
        {
            if (_text[_at] is ',' or ';' or '\uFEFF' || char.IsWhiteSpace(_text[_at]))
            {
                _at++;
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
                return _text[_at];
            }
        }

        return End;
    }

    private bool IsAt(string mark) => string.CompareOrdinal(_text, _at, mark, 0, mark.Length) == 0;

    private void SkipThrough(string mark)
    {
        int end = _text.IndexOf(mark, _at, StringComparison.Ordinal);
        _at = end < 0 ? _text.Length : end + mark.Length;
    }
}
