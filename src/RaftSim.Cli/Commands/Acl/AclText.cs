using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands.Acl;

/// <summary>Prints tokens and policies in the layouts of Nomad's commands.</summary>
internal static class AclText
{
    private const string None = "<none>";
    private const string Expiry = "ExpirationTime";

    private static readonly JsonSerializerOptions _json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonSerializerOptions _indented = new(_json) { WriteIndented = true, IndentSize = 4, NewLine = "\n" };

    /// <summary>Prints one token.</summary>
    public static void Token(AclCall call, JsonObject token)
    {
        TextWriter output = call.Terminal.Out;
        if (call.WantsJson)
        {
            output.WriteLine(Pick(
                token, "ExpirationTTL", "AccessorID", "SecretID", "Name", "Type", "Policies", "Roles", "Global", "CreateTime",
                Expiry, "CreateIndex", "ModifyIndex").ToJsonString(_json));
            return;
        }

        (string, object?)[] common =
        [
            ("Accessor ID", token["AccessorID"]), ("Secret ID", token["SecretID"]), ("Name", token["Name"]),
            ("Type", token["Type"]), ("Global", token["Global"]), ("Create Time", TimeOf(token["CreateTime"])),
            ("Expiry Time", TimeOf(token[Expiry])), ("Create Index", token["CreateIndex"]),
            ("Modify Index", token["ModifyIndex"]),
        ];
        if (IsManagement(token))
        {
            PrintPairs(output, [.. common, ("Policies", "n/a"), ("Roles", "n/a")]);
            return;
        }

        PrintPairs(output, [.. common, ("Policies", $"[{string.Join(' ', token["Policies"] as JsonArray ?? [])}]")]);
        output.WriteLine();
        output.WriteLine("Roles");

        // Only tokens issued by Nomad can have roles.
        string[][] roles =
            [.. (token["Roles"] as JsonArray ?? []).OfType<JsonObject>().Select(static role => Row(role["ID"], role["Name"]))];
        Columns.Print(output, "", roles.Length > 0 ? [["ID", "Name"], .. roles] : [[None]]);
    }

    /// <summary>Prints one policy with its rules.</summary>
    public static void Policy(AclCall call, JsonObject policy)
    {
        TextWriter output = call.Terminal.Out;
        if (call.WantsJson)
        {
            output.WriteLine(
                Pick(policy, "CreateIndex", "Description", "JobACL", "ModifyIndex", "Name", "Rules").ToJsonString(_indented));
            return;
        }

        PrintProperties(output, policy, "Name", "Description", "CreateIndex", "ModifyIndex");
        if (policy["JobACL"] is JsonObject job)
        {
            output.WriteLine();
            output.WriteLine("Associated Workload");
            PrintProperties(output, job, "Namespace", "JobID", "Group", "Task");
        }

        output.WriteLine();
        output.WriteLine("Rules");
        output.WriteLine();
        output.WriteLine($"{policy["Rules"]}");
    }

    /// <summary>Prints a list as a table or as JSON.</summary>
    /// <param name="call">The command invocation.</param>
    /// <param name="items">The tokens or policies.</param>
    /// <param name="properties">The properties to include in JSON output.</param>
    /// <param name="empty">The message to print if the list is empty.</param>
    /// <param name="headers">The column headers.</param>
    /// <param name="cells">Returns the cells of a row.</param>
    public static void List(
        AclCall call, JsonObject[] items, string[] properties, string empty, string[] headers, Func<JsonObject, object?[]> cells)
    {
        if (call.WantsJson)
        {
            PrintArray(call.Terminal.Out, items.Select(item => Pick(item, properties)));
        }
        else if (items.Length == 0)
        {
            call.Terminal.Out.WriteLine(empty);
        }
        else
        {
            TextTable.Print(call.Terminal, headers, [.. items.Select(item => Row(cells(item)))]);
        }
    }

    /// <summary>Whether the token is a management token, which has all permissions.</summary>
    public static bool IsManagement(JsonObject token) => $"{token["Type"]}" is "management";

    // Prints one item at a time, so that the whole text is never in memory.
    private static void PrintArray(TextWriter output, IEnumerable<JsonObject> items)
    {
        bool isEmpty = true;
        foreach (JsonObject item in items)
        {
            string lines = $"{(isEmpty ? '[' : ',')}\n{item.ToJsonString(_indented)}";
            output.Write(lines.Replace("\n", "\n    ", StringComparison.Ordinal));
            isEmpty = false;
        }

        output.WriteLine(isEmpty ? "[]" : "\n]");
    }

    // Nomad omits an unset expiration time, but no other property.
    private static JsonObject Pick(JsonObject item, params string[] properties) => new(properties
        .Where(name => name is not Expiry || item[name] is not null)
        .Select(name => KeyValuePair.Create(name, item[name]?.DeepClone())));

    // Reformats the string without parsing it, because Nomad's timestamps are more precise than .NET's.
    private static string TimeOf(JsonNode? time) =>
        $"{time}" is [.. string utc, 'Z'] ? $"{utc.Replace('T', ' ')} +0000 UTC" : $"{time}";

    private static string[] Row(params object?[] cells) => Array.ConvertAll(cells, Cell);

    private static string Cell(object? value) => $"{value}" is { Length: > 0 } text ? text : None;

    private static void PrintProperties(TextWriter output, JsonObject item, params string[] names) =>
        PrintPairs(output, [.. names.Select(name => (name, item[name]))]);

    private static void PrintPairs(TextWriter output, (string Name, object? Value)[] pairs)
    {
        int width = pairs.Max(static pair => pair.Name.Length);
        foreach ((string name, object? value) in pairs)
        {
            output.WriteLine($"{name.PadRight(width)} = {PlainText.EscapeCell(Cell(value))}");
        }
    }
}
