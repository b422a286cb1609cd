using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftSim.Cli.Output;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>Prints variables in the output formats of Nomad's commands.</summary>
internal static partial class VarFormatter
{
    // Aligning many keys with a long one would multiply the size of the output, and var put would refuse it.
    private const int AlignedCharsMax = 64 << 10;
    private const int WriteChars = 16 << 10;

    private static readonly Comparer<byte[]> _byBytes = Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    // Invisible characters, and a ${ after which HCL would ignore escapes or miss the end of the string.
    [GeneratedRegex(@"[\p{Z}\p{Cf}-[ ]]|\$(?=\{(?![\w .-]*\}))", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex SpecialInHcl { get; }

    [GeneratedRegex(@"^(?!(true|false)\z)[\p{L}_][\p{L}\d_.-]*\z", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: -1)]
    private static partial Regex HclName { get; }

    /// <summary>Returns the writer for values: verbatim if output is redirected, escaped on a terminal.</summary>
    public static TextWriter ValueWriter(Terminal terminal) =>
        terminal.Display is null ? PlainText.Unwrap(terminal.Out) : terminal.Out;

    /// <summary>Prints a variable as json, hcl or table. Any other format prints nothing.</summary>
    public static void Print(Terminal terminal, VarData variable, string format)
    {
        if (format is "json" or "hcl")
        {
            ValueWriter(terminal).WriteLine(format is "json" ? Json(variable, "  ") : Hcl(variable));
        }
        else if (format is "table")
        {
            terminal.Out.WriteLine(Table(variable));
        }
    }

    /// <summary>Returns a variable as a list entry. Nomad's <c>var list</c> sorts the JSON members by name.</summary>
    public static object ListEntry(VarData variable) => Ordered(MembersOf(variable));

    /// <summary>Formats a variable as JSON in Go's layout; on one line if the indent is empty.</summary>
    public static string Json(VarData? variable, string indent) =>
        string.Concat(JsonTokens(variable is null ? null : MembersOf(variable), indent, ""));

    /// <summary>Prints <see cref="Members"/> or a sequence as JSON in Go's layout, with only a part of it in memory.</summary>
    public static void PrintJson(TextWriter output, object document, string indent)
    {
        StringBuilder part = new();
        foreach (string token in JsonTokens(document, indent, ""))
        {
            if (part.Append(token).Length >= WriteChars)
            {
                output.Write(part.ToString());
                part.Clear();
            }
        }

        output.WriteLine(part.ToString());
    }

    /// <summary>Formats a variable as an HCL specification that round-trips through <c>var put</c>.</summary>
    public static string Hcl(VarData variable)
    {
        (string Key, string Value)[] items =
            [.. Sorted(variable).Select(static item => (HclName.IsMatch(item.Key) ? item.Key : HclString(item.Key), item.Value))];
        int width = ColumnWidth([.. items.Select(static item => Encoding.UTF8.GetByteCount(item.Key))]);
        return string.Create(CultureInfo.InvariantCulture, $$"""

            namespace    = {{HclString(variable.Namespace ?? "")}}
            path         = {{HclString(variable.Path ?? "")}}
            create_index = {{variable.CreateIndex}}  # Set by server
            modify_index = {{variable.ModifyIndex}}  # Set by server; consulted for check-and-set
            create_time  = {{variable.CreateTime}}   # Set by server
            modify_time  = {{variable.ModifyTime}}   # Set by server

            items = {
            {{string.Concat(items.Select(item => $"  {item.Key.PadLeft(width)} = {HclString(item.Value)}\n"))}}}

            """);
    }

    /// <summary>Formats Unix nanoseconds as an RFC 3339 local time.</summary>
    public static string Time(long nanos) => DateTime.UnixEpoch.AddTicks(nanos / TimeSpan.NanosecondsPerTick).ToLocalTime()
        .ToString("yyyy-MM-dd'T'HH:mm:sszzz", CultureInfo.InvariantCulture).Replace("+00:00", "Z", StringComparison.Ordinal);

    private static IEnumerable<string> JsonTokens(object? value, string indent, string margin) => value switch
    {
        Members all => JsonTokens(
            "{}", all.Select(member => (Quote(member.Key) + (indent.Length == 0 ? ":" : ": "), member.Value)), indent, margin),
        IEnumerable<object> all => JsonTokens("[]", all.Select(static element => ("", (object?)element)), indent, margin),
        string text => [Quote(text)],
        bool flag => [flag ? "true" : "false"],
        _ => [(value as IFormattable)?.ToString(null, CultureInfo.InvariantCulture) ?? "null"],
    };

    private static IEnumerable<string> JsonTokens(
        string brackets, IEnumerable<(string Label, object? Value)> children, string indent, string margin)
    {
        string line = indent.Length == 0 ? "" : "\n";
        string inner = margin + indent;
        bool isEmpty = true;
        foreach ((string label, object? value) in children)
        {
            yield return $"{(isEmpty ? brackets[0] : ',')}{line}{inner}{label}";
            isEmpty = false;
            foreach (string token in JsonTokens(value, indent, inner))
            {
                yield return token;
            }
        }

        yield return isEmpty ? brackets : $"{line}{margin}{brackets[1]}";
    }

    private static int ColumnWidth(int[] lengths)
    {
        int widest = lengths.DefaultIfEmpty().Max();
        return (long)widest * lengths.Length <= AlignedCharsMax ? widest : 0;
    }

    private static string Table(VarData variable)
    {
        List<(string Key, string Value)> metadata =
            [("Namespace", variable.Namespace ?? ""), ("Path", variable.Path ?? ""), ("Create Time", Time(variable.CreateTime))];
        if (variable.ModifyTime != variable.CreateTime)
        {
            metadata.Add(("Modify Time", Time(variable.ModifyTime)));
        }

        metadata.Add(("Check Index", variable.ModifyIndex.ToString(CultureInfo.InvariantCulture)));
        return $"{Pairs(metadata)}\n\nItems\n{Pairs([.. Sorted(variable)])}";
    }

    private static string Pairs(List<(string Key, string Value)> pairs)
    {
        int width = ColumnWidth([.. pairs.Select(static pair => DisplayText(pair.Key).Length)]);
        return string.Join('\n', pairs.Select(pair => $"{DisplayText(pair.Key).PadRight(width)} = {DisplayText(pair.Value)}"));

        static string DisplayText(string text) =>
            text.Trim() is { Length: > 0 } trimmed ? PlainText.EscapeCell(trimmed) : "<none>";
    }

    private static string[] KeysOf(VarData variable) =>
        [.. (variable.Items?.Keys ?? []).OrderBy(static key => Encoding.UTF8.GetBytes(key), _byBytes)];

    private static IEnumerable<(string Key, string Value)> Sorted(VarData variable) =>
        KeysOf(variable).Select(key => (key, variable.Items![key] ?? ""));

    private static Members MembersOf(VarData variable)
    {
        Members items = [];
        Array.ForEach(KeysOf(variable), key => items[key] = variable.Items![key] ?? "");
        Members all = new()
        {
            ["Namespace"] = variable.Namespace, ["Path"] = variable.Path,
            ["CreateIndex"] = variable.CreateIndex, ["ModifyIndex"] = variable.ModifyIndex,
            ["CreateTime"] = variable.CreateTime, ["ModifyTime"] = variable.ModifyTime,
            ["Items"] = variable.Items is null ? null : items,
        };
        if (variable.Lock is { } held)
        {
            all["Lock"] = new Members { ["ID"] = held.ID, ["TTL"] = held.TTL, ["LockDelay"] = held.LockDelay };
        }

        return all;
    }

    private static Members Ordered(Members all)
    {
        Members ordered = [];
        foreach (string name in all.Keys.Where(name => all[name] is not null).Order(StringComparer.Ordinal))
        {
            ordered[name] = all[name] is Members inner ? Ordered(inner) : all[name];
        }

        return ordered;
    }

    // Escapes what Go escapes.
    private static string Quote(string text)
    {
        StringBuilder quoted = new("\"");
        foreach (char character in text)
        {
            string? escape = character switch
            {
                '"' or '\\' => $"\\{character}",
                '\b' => @"\b",
                '\f' => @"\f",
                '\n' => @"\n",
                '\r' => @"\r",
                '\t' => @"\t",
                < ' ' or '<' or '>' or '&' or '\u2028' or '\u2029' => Escape(character),
                _ => null,
            };
            quoted.Append(escape is null ? [character] : escape.AsSpan());
        }

        return quoted.Append('"').ToString();
    }

    private static string HclString(string text) =>
        SpecialInHcl.Replace(GoText.Quote(text), static found => Escape(found.Value[0]));

    private static string Escape(char character) => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}");

    /// <summary>The members of a JSON object.</summary>
    public sealed class Members() : OrderedDictionary<string, object?>(StringComparer.Ordinal);
}
