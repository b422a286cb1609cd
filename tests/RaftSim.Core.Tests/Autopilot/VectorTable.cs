using System.Text.Json;

namespace RaftSim.Tests.Autopilot;

/// <summary>The cases of one table in <c>tests/data/Vectors</c>.</summary>
internal static class VectorTable
{
    public static TheoryData<string> Names(string table)
    {
        using JsonDocument document = Open(table);
        return [.. document.RootElement.List("cases").Select(one => one.Text("name"))];
    }

    public static Case Load(string table, string name)
    {
        using JsonDocument document = Open(table);
        JsonElement root = document.RootElement;
        JsonElement config = root.TryGetProperty("config", out JsonElement found) ? found.Clone() : default;
        foreach (JsonElement one in root.GetProperty("cases").EnumerateArray())
        {
            if (one.GetProperty("name").ValueEquals(name))
            {
                return new(config, one.GetProperty("input").Clone(), one.GetProperty("expected").Clone());
            }
        }

        throw new ArgumentException($"no case {name} in {table}", nameof(name));
    }

    private static JsonDocument Open(string table) =>
        JsonDocument.Parse(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Vectors", $"{table}.json")));

    internal sealed record Case(JsonElement Config, JsonElement Input, JsonElement Expected);
}
