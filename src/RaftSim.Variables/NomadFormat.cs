using System.Buffers;
using System.Text.Json;
using RaftSim.Http;

namespace RaftSim.Variables;

/// <summary>
/// Writes variables in Nomad's JSON format. Nomad keeps them in namespaces, of which only <c>default</c> exists here.
/// </summary>
internal static class NomadFormat
{
    /// <summary>The namespace of all variables.</summary>
    public const string Default = "default";

    /// <summary>Returns the namespace from the query string of a call.</summary>
    public static string NamespaceOf(ApiCall call) => call.Parameter("namespace") is { Length: > 0 } ns ? ns : Default;

    /// <summary>
    /// Returns the error for any namespace but <see cref="Default"/>. Its status is 400, because clients take 404 to mean that
    /// the variable does not exist.
    /// </summary>
    public static FormatException UnknownNamespace(string ns) => new(ns is "*"
        ? $"namespace \"*\" is only for lists: set the namespace to \"{Default}\""
        : $"namespace {VariableRules.Quoted(ns)} does not exist: set the namespace to \"{Default}\", which is the only one");

    /// <summary>Returns the JSON of a variable. The caller removes the items and the lock if they must stay secret.</summary>
    public static ReadOnlyMemory<byte> JsonOf(Variable variable)
    {
        ArrayBufferWriter<byte> bytes = new(1_024);
        using Utf8JsonWriter json = new(bytes);
        Write(json, variable);
        json.Flush();
        return bytes.WrittenMemory;
    }

    /// <summary>Writes that JSON.</summary>
    public static void Write(Utf8JsonWriter json, Variable variable)
    {
        json.WriteStartObject();
        json.WriteNumber("CreateIndex"u8, variable.Created.Index);
        json.WriteNumber("CreateTime"u8, variable.Created.Time);
        if (variable.Items is { Count: > 0 } items)
        {
            json.WriteStartObject("Items"u8);
            foreach (string key in items.Count == 1 ? items.Keys : items.Keys.Order(StringComparer.Ordinal))
            {
                json.WriteString(key, items[key]);
            }

            json.WriteEndObject();
        }

        if (variable.Lock?.Terms is var (id, ttl, delay))
        {
            json.WriteStartObject("Lock"u8);
            json.WriteString("TTL"u8, ttl.ToString());
            json.WriteString("LockDelay"u8, delay.ToString());
            json.WriteString("ID"u8, id);
            json.WriteEndObject();
        }

        json.WriteNumber("ModifyIndex"u8, variable.Modified.Index);
        json.WriteNumber("ModifyTime"u8, variable.Modified.Time);
        json.WriteString("Namespace"u8, Default);
        json.WriteString("Path"u8, variable.Path);
        json.WriteEndObject();
    }
}
