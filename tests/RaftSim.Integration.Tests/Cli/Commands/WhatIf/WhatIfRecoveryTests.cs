using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Cli;

/// <summary><c>raftsim what-if</c> says how to bring back a cluster that is lost or weakened.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfRecoveryTests : IDisposable
{
    private const string Resumes = "brings the cluster back: writes resume.";
    private const string Restores = "restores the voters and the failure tolerance that the cluster had.";

    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    // Where the cluster is lost, "expect no-leader" saves the search for remedies.
    [Theory]
    [InlineData("at 1s stop s0 s1;at 9s expect no-leader", $"starting one server (s0) with its data {Resumes}")]
    [InlineData("at 1s crash all;at 9s expect no-leader", $"starting 2 servers (s0 and s1) with their data {Resumes}")]
    [InlineData("at 1s wipe s0;at 1s kill s1;at 9s expect no-leader", $"starting one server (s1) with its data {Resumes}")]
    [InlineData("at 1s kill s0;at 1s isolate s1;at 9s expect no-leader", $"repairing the network {Resumes}")]
    [InlineData("servers 4;at 1s isolate s0 s1;at 9s expect no-leader", $"repairing the network {Resumes}")]
    [InlineData("product nomad;at 1s kill s1 s2;at 9s expect no-leader", $"starting one server (s1) with its data {Resumes}")]
    [InlineData("at 1s stop s2", $"starting one server (s2) {Restores}")]
    [InlineData("product nomad;at 1s kill s2", $"starting one server (s2) {Restores}")]
    [Slow]
    public async Task The_steps_of_a_recovery_bring_the_cluster_back(string scenario, string sentence)
    {
        await _shell.WriteAsync($"for 9s;{scenario}");
        JsonNode recovery = (await _shell.JsonAsync("what-if q.txt --seed 1"))["Recovery"]!;
        Assert.Equal($"In this run, {sentence}", (string?)recovery["Notes"]![0]);

        await _shell.WriteAsync($"for 60s;{scenario};{string.Join(';', recovery["Steps"]!.AsArray().GetValues<string>())}");
        JsonNode repaired = await _shell.JsonAsync("what-if q.txt --seed 1 --no-advice");
        Assert.True((bool)repaired["Survives"]!);
        if (sentence.EndsWith(Restores, StringComparison.Ordinal))
        {
            Assert.NotEqual("weakened", (string?)repaired["Grade"]);
        }
    }

    [Theory]
    [InlineData("raftsim", "raftsim help lost-quorum")]
    [InlineData("nomad", "raft/peers.json")]
    [Slow]
    public async Task Without_a_majority_that_has_its_data_no_start_is_promised(string product, string procedure)
    {
        await _shell.WriteAsync($"product {product};for 9s;at 1s wipe s0 s1;expect no-leader");
        JsonNode recovery = (await _shell.JsonAsync("what-if q.txt --seed 1"))["Recovery"]!;
        Assert.Empty(recovery["Steps"]!.AsArray());
        Assert.Contains(procedure, (string?)recovery["Notes"]![1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("at 1s pause follower 100ms", "")]
    [InlineData("at 1s kill any 2", "--no-advice")]
    public async Task No_recovery_is_given_if_none_is_needed_or_wanted(string scenario, string option)
    {
        await _shell.WriteAsync($"for 5s;{scenario}");
        Assert.Null((await _shell.JsonAsync($"what-if q.txt --seed 1 {option}"))["Recovery"]);
    }
}
