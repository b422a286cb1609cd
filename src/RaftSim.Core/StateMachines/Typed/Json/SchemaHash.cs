using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Hashes the JSON schema of a state. Servers compare the checksums of their states only if this is equal.</summary>
internal static class SchemaHash
{
    public static ulong Of(JsonTypeInfo info) => Digest.Of(
        Encoding.UTF8.GetBytes(info.GetJsonSchemaAsNode(new() { TransformSchemaNode = AsInNet10 }).ToJsonString()));

    // .NET 11 annotates byte arrays and obsolete members, and escapes references. None of that changes the state's JSON.
    private static JsonNode AsInNet10(JsonSchemaExporterContext context, JsonNode schema)
    {
        if (schema is not JsonObject keywords)
        {
            return schema;
        }

        keywords.Remove("contentEncoding");
        if (keywords["$ref"] is { } reference)
        {
            keywords["$ref"] = Uri.UnescapeDataString(reference.GetValue<string>());
        }

        return keywords.Remove("deprecated") && keywords.Count == 0 ? JsonValue.Create(true) : keywords;
    }
}
