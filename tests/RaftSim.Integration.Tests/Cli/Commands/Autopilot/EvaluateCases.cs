using System.Text.Json.Nodes;
using RaftSim.Cli;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Returns the test vectors as input lines for <c>raftsim autopilot evaluate</c>.</summary>
internal static class EvaluateCases
{
    /// <summary>Returns the cases of a table. Each case includes the settings of its table.</summary>
    public static IReadOnlyList<(string Name, JsonObject Input, JsonNode Expected)> Of(string table)
    {
        string path = Path.Combine(AppContext.BaseDirectory, "Vectors", $"{table}.json");
        JsonObject root = JsonNode.Parse(File.ReadAllText(path))!.AsObject();
        var cases = new List<(string, JsonObject, JsonNode)>();
        foreach (JsonNode? one in root["cases"]!.AsArray())
        {
            JsonObject input = one!["input"]!.DeepClone().AsObject();
            if (root["config"] is { } config)
            {
                input["config"] = config.DeepClone();
            }

            cases.Add((one["name"]!.GetValue<string>(), input, one["expected"]!.DeepClone()));
        }

        return cases;
    }

    /// <summary>Returns the error in an answer that must contain nothing else.</summary>
    public static string ErrorOf(string response)
    {
        (string name, JsonNode? error) = Assert.Single(JsonNode.Parse(response)!.AsObject());
        Assert.Equal("error", name);
        return error!.GetValue<string>();
    }

    /// <summary>Runs the command without a separate thread.</summary>
    public static async Task<(int Exit, string Out, string Error)> AskAsync(string table, string lines)
    {
        await using StringWriter output = new() { NewLine = "\n" };
        await using StringWriter error = new() { NewLine = "\n" };
        Terminal terminal = new()
        {
            In = new StringReader(lines),
            Out = output,
            Error = error,
            CurrentDirectory = AppContext.BaseDirectory,
        };
        int exit = await CommandLine.RunAsync(["autopilot", "evaluate", "--table", table], terminal);
        return (exit, output.ToString(), error.ToString());
    }
}
