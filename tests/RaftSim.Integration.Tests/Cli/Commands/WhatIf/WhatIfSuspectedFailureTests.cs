using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Simulation;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Integration.Tests.Cli;

/// <summary><c>what-if --from</c> about a cluster whose outage has just begun.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfSuspectedFailureTests : IDisposable
{
    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    // Each kind of evidence counts, and one slow answer does not. A report has INDEX/CONTACT, the leader first.
    [Theory]
    [InlineData("9/0 9/20 9/30; 9/0 9/21 9/11", "", true)]
    [InlineData("9/0 9/20 9/30; 9/0 9/21 9/30", "2", true)]
    [InlineData("9/0 9/20 9/30; 9/0 9/21 9/30; 9/0 9/22 9/11", "", true)]
    [InlineData("9/0 9/20 9/30; 9/0 9/21 9/2030", "2", true)]
    [InlineData("9/0 9/20 4/30; 12/0 12/21 4/11", "2", true)]
    [InlineData("9/0 9/20 4/30; 12/0 12/21 7/11", "", true)]
    [InlineData("24/0 8/20 24/30", "1", false)]
    [InlineData("9/0 9/20 9/30", "", false)]
    public async Task A_server_whose_stats_do_not_advance_is_suspected(string reports, string silent, bool isComplete)
    {
        Queue<string> left = new(reports.Split("; "));

        LivenessProbe signs = await LivenessProbe.RunAsync(_ => Task.FromResult<ClusterHealth?>(
            new(true, 1, [.. (left.Count > 1 ? left.Dequeue() : left.Peek()).Split(' ').Select(Server)])));

        Assert.Equal((silent, isComplete), (string.Concat(signs.Unresponsive), signs.IsComplete));

        static PeerHealth Server(string values, int id) => PeerHealth.Read(JsonFields.Parse($$"""
            {"ID":"{{id}}","Leader":{{(id == 0 ? "true" : "false")}},"Voter":true,"SerfStatus":"alive",
             "LastIndex":{{values.Split('/')[0]}},"LastContact":"{{values.Split('/')[1]}}ms"}
            """));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(500)]
    [InlineData(2_000)]
    public async Task A_last_contact_that_grows_with_each_health_check_raises_suspicion(int intervalMillis)
    {
        int millis = 0;

        LivenessProbe probe = await LivenessProbe.RunAsync(delay =>
        {
            millis += (int)delay.TotalMilliseconds;
            return Task.FromResult<ClusterHealth?>(new(true, 1, [PeerHealth.Read(JsonFields.Parse($$"""
                {"ID":"dead","Voter":true,"SerfStatus":"alive","LastIndex":9,
                 "LastContact":"{{30 + (millis / intervalMillis * intervalMillis)}}ms"}
                """))]));
        });

        Assert.Equal(["dead"], probe.Unresponsive);
    }

    [Theory]
    [InlineData("n2", "alive", "n1 does not respond")]
    [InlineData("n2", "leaving", "n1 is leaving")]
    [InlineData("n1", "leaving", "n1 is leaving")]
    [Slow]
    public async Task A_suspected_server_is_down(string leader, string status, string reason)
    {
        FakeNomad nomad = new(new("n1") { Status = status, IsFrozen = true }, new("n2"), new("n3")) { Leader = leader };
        await using WebApplication api = await nomad.ServeAsync();

        string text = await _shell.RunAsync($"what-if --from {api.Urls.Single()} --stop n3 --seed 1 --no-advice --save q.txt");

        Assert.StartsWith($"In doubt, and treated as down: {reason}.\n", text, StringComparison.Ordinal);
        Assert.Contains("\nLost. ", text, StringComparison.Ordinal);
        Assert.Equal("lost", (string?)(await _shell.JsonAsync("what-if q.txt --seed 1 --no-advice"))["Grade"]);
    }

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 30)]
    [Slow]
    public void Of_interchangeable_followers_only_one_is_assumed_to_have_failed(bool isSymmetric, int followers)
    {
        WhatIfScenario whatIf =
            new(new(null, []), "", SimScenario.Parse("servers 30\nzones 3"), Seeds: []) { IsSymmetric = isSymmetric };

        Assert.Equal(Enumerable.Range(0, followers), whatIf.DistinctFollowers);
    }

    // Only a report that suspects no server has a caveat, which says what an undetected failure would change.
    [Theory]
    [InlineData(3, "/nothing", "")]
    [InlineData(3, ClusterHealth.Path, "If n1 were already dead, the verdict would change: Lost.")]
    [InlineData(5, ClusterHealth.Path, "If one were already dead, the verdict would not change.")]
    [Slow]
    public async Task Without_evidence_an_undetected_failure_is_simulated(int servers, string denied, string caveat)
    {
        FakeNomad nomad = new([.. Enumerable.Range(1, servers).Select(static one => new FakeServer($"n{one}"))]);
        await using WebApplication api = await (nomad with { Denied = [denied] }).ServeAsync();

        JsonNode result = await _shell.JsonAsync($"what-if --from {api.Urls.Single()} --stop n3 --seed 1 --duration 15s");

        Assert.Equal(caveat, $"{result["Caveat"]}".Split(" are up. ")[^1].Split(" In the end")[0]);
        bool isUncertain = caveat.Contains("Lost", StringComparison.Ordinal);
        Assert.Equal((isUncertain ? "may-be-lost" : "weakened", !isUncertain), ($"{result["Grade"]}", (bool)result["Survives"]!));
    }
}
