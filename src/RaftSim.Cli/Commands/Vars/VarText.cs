using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Cli.Output;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>Prints variables in the forms of Nomad's commands.</summary>
internal static partial class VarText
{
    private static readonly Comparer<byte[]> _byBytes = Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    // What Go escapes in JSON.
    [GeneratedRegex(@"[\0-\x1f""\\<>&\u2028\u2029]", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex SpecialInJson { get; }

    // Characters that cannot be seen, and a ${ after which HCL would not read escapes, or not find the end of the string.
    [GeneratedRegex(@"[\p{Z}\p{Cf}-[ ]]|\$(?=\{(?![\w .-]*\}))", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex SpecialInHcl { get; }

    [GeneratedRegex(@"^(?!(true|false)\z)[\p{L}_][\p{L}\d_.-]*\z", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: -1)]
    private static partial Regex HclName { get; }

    /// <summary>Returns the output for values: a file or a program gets them exactly, a terminal with escapes.</summary>
    public static TextWriter Exact(Terminal terminal) =>
        terminal.Display is null ? PlainText.Unguard(terminal.Out) : terminal.Out;

    /// <summary>Prints a variable as json, hcl or table. Any other format prints nothing.</summary>
    public static void Print(Terminal terminal, VarData variable, string format)
    {
        if (format switch { "json" => Json(variable, "  "), "hcl" => Hcl(variable), _ => null } is { } text)
        {
            Exact(terminal).WriteLine(text);
        }
        else if (format is "table")
        {
            terminal.Out.WriteLine(Table(variable));
        }
    }

    /// <summary>Returns a variable as JSON, which is one line if the indentation is empty.</summary>
    public static string Json(VarData variable, string indent)
    {
        JsonObject json = JsonNode.Parse(variable.ToJson())!.AsObject();
        json["Items"] = variable.Items is null
            ? null
            : new JsonObject(Sorted(variable).Select(static item => KeyValuePair.Create(item.Key, (JsonNode?)item.Value)));
        if (variable.Lock is null)
        {
            json.Remove("Lock");
        }

        return Json(json, indent);
    }

    /// <summary>Returns objects and lists in Go's layout.</summary>
    public static string Json(JsonNode? node, string indent, string margin = "")
    {
        string inner = margin + indent;
        (string line, string space) = indent.Length == 0 ? ("", "") : ("\n", " ");
        return node switch
        {
            JsonObject { Count: > 0 } members =>
                Join("{}", members.Select(member => $"{Quote(member.Key)}:{space}{Json(member.Value, indent, inner)}")),
            JsonArray { Count: > 0 } elements => Join("[]", elements.Select(element => Json(element, indent, inner))),
            JsonValue text when text.GetValueKind() == JsonValueKind.String => Quote(text.GetValue<string>()),
            _ => node?.ToJsonString() ?? "null",
        };

        string Join(string ends, IEnumerable<string> parts) =>
            $"{ends[0]}{line}{inner}{string.Join($",{line}{inner}", parts)}{line}{margin}{ends[1]}";
    }

    /// <summary>Returns a variable as a specification that <c>var put</c> reads back exactly.</summary>
    public static string Hcl(VarData variable)
    {
        (string Key, string Value)[] items =
            [.. Sorted(variable).Select(static item => (HclName.IsMatch(item.Key) ? item.Key : HclString(item.Key), item.Value))];
        int width = items.Select(static item => Encoding.UTF8.GetByteCount(item.Key)).DefaultIfEmpty().Max();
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

    /// <summary>Returns nanoseconds since 1970 as a local time in the form of RFC 3339.</summary>
    public static string Time(long nanos) => DateTime.UnixEpoch.AddTicks(nanos / TimeSpan.NanosecondsPerTick).ToLocalTime()
        .ToString("yyyy-MM-dd'T'HH:mm:sszzz", CultureInfo.InvariantCulture).Replace("+00:00", "Z", StringComparison.Ordinal);

    private static string Table(VarData variable)
    {
        List<(string Key, string Value)> facts =
            [("Namespace", variable.Namespace ?? ""), ("Path", variable.Path ?? ""), ("Create Time", Time(variable.CreateTime))];
        if (variable.ModifyTime != variable.CreateTime)
        {
            facts.Add(("Modify Time", Time(variable.ModifyTime)));
        }

        facts.Add(("Check Index", variable.ModifyIndex.ToString(CultureInfo.InvariantCulture)));
        return $"{Pairs(facts)}\n\nItems\n{Pairs([.. Sorted(variable)])}";
    }

    private static string Pairs(List<(string Key, string Value)> pairs)
    {
        int width = pairs.Select(static pair => Shown(pair.Key).Length).DefaultIfEmpty().Max();
        return string.Join('\n', pairs.Select(pair => $"{Shown(pair.Key).PadRight(width)} = {Shown(pair.Value)}"));

        static string Shown(string text) => text.Trim() is { Length: > 0 } shown ? shown : "<none>";
    }

    private static IEnumerable<(string Key, string Value)> Sorted(VarData variable) => (variable.Items?.ToArray() ?? [])
        .OrderBy(static item => Encoding.UTF8.GetBytes(item.Key), _byBytes).Select(static item => (item.Key, item.Value ?? ""));

    private static string Quote(string text) => '"' + SpecialInJson.Replace(
        text,
        static special => "\"\\\b\f\n\r\t".IndexOf(special.Value[0], StringComparison.Ordinal) is >= 0 and int at
            ? "\\" + "\"\\bfnrt"[at]
            : Escape(special)) + '"';

    private static string HclString(string text) => SpecialInHcl.Replace(GoText.Quote(text), Escape);

    private static string Escape(Match special) => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)special.Value[0]:x4}");
}
