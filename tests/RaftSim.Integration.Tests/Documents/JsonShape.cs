using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Reduces JSON to its field names and types, so that values, order and the lengths of lists do not matter.</summary>
internal static class JsonShape
{
    /// <summary>Returns the shape as text. That of a list, or of a map by id, has each distinct shape of its elements.</summary>
    public static string Of(JsonNode? node) => node switch
    {
        null => "null",
        JsonArray items => $"[{Union(items)}]",
        JsonObject { Count: > 0 } map when map.All(static member => Guid.TryParse(member.Key, out _)) =>
            $"{{ID: {Union(map.Select(static member => member.Value))}}}",
        JsonObject members => "{" + string.Join(
            ", ", members.Select(static member => $"{member.Key}: {Of(member.Value)}").Order(StringComparer.Ordinal)) + "}",
        _ => node.GetValueKind() switch
        {
            JsonValueKind.String => "string",
            JsonValueKind.Number => "number",
            _ => "boolean",
        },
    };

    private static string Union(IEnumerable<JsonNode?> items) =>
        string.Join(" | ", items.Select(Of).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal));
}
