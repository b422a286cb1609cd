using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Client;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Replays what a real Nomad responded to <c>what-if --from</c>.</summary>
public sealed class RecordedResponseTests : IDisposable
{
    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    // Shortly after the election, the health report is still empty. The real cluster was lost each time.
    [Theory]
    [InlineData("asked-after-election", 0, "lost")]
    [LongData("asked-after-election", 1, "lost")]
    [LongData("asked-after-election", 2, "lost")]
    [InlineData("asked-at-rest", 0, "weakened")]
    public async Task The_verdict_is_that_of_the_real_cluster(string name, int run, string grade)
    {
        JsonNode recording = JsonNode.Parse(Golden.Read($"tests/data/WhatIf/responses/{name}.json"))![run]!;
        double now = (double)recording["start"]!;
        await using ScriptedServer nomad = await ScriptedServer.StartAsync(request =>
        {
            // Each reading of the health follows a pause of at least 0.1 s.
            string path = request.Split(' ')[1];
            now += path is ClusterHealth.Path ? 0.1 : 0;
            JsonNode[] responses = [.. recording["replies"]!.AsArray().OfType<JsonNode>().Where(one => $"{one["path"]}" == path)];
            JsonNode response = responses.LastOrDefault(one => (double)one["at"]! <= now, responses[0]);
            JsonNode body = response["body"]!;
            return $"{response["status"]} {(body.GetValueKind() is JsonValueKind.String ? $"{body}" : body.ToJsonString())}";
        });
        await File.WriteAllTextAsync(Path.Combine(_shell.Folder, "q.txt"), $"{recording["question"]}");

        JsonNode result = await _shell.JsonAsync($"what-if q.txt --from {nomad.Url} --seeds 1..5 --no-advice");

        Assert.Equal((grade, ""), ($"{result["Grade"]}", $"{result["Caveat"]}"));
        Assert.Contains("retry_join=n1,n2,n3", result["Found"]!.ToJsonString(), StringComparison.Ordinal);
    }
}
