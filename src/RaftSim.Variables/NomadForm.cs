using System.Text.Json.Nodes;
using RaftSim.Http;

namespace RaftSim.Variables;

/// <summary>Shows variables as Nomad does. Nomad keeps them in namespaces, of which only <c>default</c> exists here.</summary>
internal static class NomadForm
{
    /// <summary>The namespace of all variables.</summary>
    public const string Default = "default";

    /// <summary>Returns the namespace that the query of a call names.</summary>
    public static string NamespaceOf(ApiCall call) => call.Parameter("namespace") is { Length: > 0 } space ? space : Default;

    /// <summary>Returns the JSON of a variable. The caller removes the items and the lock if they must stay secret.</summary>
    public static JsonObject JsonOf(Variable variable, string space = Default)
    {
        JsonObject json = new() { ["CreateIndex"] = variable.Created.Index, ["CreateTime"] = variable.Created.Time };
        if (variable.Items is { Count: > 0 } items)
        {
            json["Items"] = new JsonObject(items.OrderBy(static item => item.Key, StringComparer.Ordinal)
                .Select(static item => KeyValuePair.Create(item.Key, (JsonNode?)item.Value)));
        }

        if (variable.Lock?.Terms is var (id, ttl, delay))
        {
            json["Lock"] = new JsonObject { ["TTL"] = ttl.ToString(), ["LockDelay"] = delay.ToString(), ["ID"] = id };
        }

        json["ModifyIndex"] = variable.Modified.Index;
        json["ModifyTime"] = variable.Modified.Time;
        json["Namespace"] = space;
        json["Path"] = variable.Path;
        return json;
    }
}
