using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Nomad;

/// <summary>Tests that the model of Nomad is a correct Raft, so that no verdict comes from a fault of the model.</summary>
public sealed class NomadSafetyTests
{
    // Servers that join on two sides of a partition would form two pools of gossip, which never merge. So a restart
    // comes with a healed network, at least 2 s before the next fault.
    private static readonly string[] _faults =
    [
        "kill any 1", "kill any 2", "crash any 1", "stop any 1", "heal;restart all", "pause any 1 7s", "pause any 1 50s",
        "isolate any 1", "partition any 2", "heal;restart all", "delay any 1 300ms", "block s0 s1", "cut-link s1 s2", "add 1",
    ];

    [Fact]
    public void The_model_keeps_its_entries_and_recovers()
    {
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(12, 1000)))
        {
            string scenario = ScenarioOf(new Prng(seed));
            RunReport report = SimScenario.Parse(scenario).Tell(seed);
            Assert.True(report.Broken.Count == 0, $"seed {seed}:\n{scenario}\n{string.Join('\n', report.Lines)}");
        }
    }

    private static string ScenarioOf(Prng random)
    {
        int servers = 3 + (int)random.Below(4);
        string[] steps =
        [
            .. from step in Enumerable.Range(0, 8)
               let at = (step * 15_000) + (int)random.Below(13_000)
               from verb in _faults[random.Below((ulong)_faults.Length)].Split(';')
               select $"at {at}ms {verb}",
        ];
        int added = steps.Count(static step => step.EndsWith("add 1", StringComparison.Ordinal));
        return $"product nomad\nservers {servers}\nrequests every 1s\nfor 6m\ntiming leave_on_terminate={random.Chance(1, 3)}\n"
            + $"{string.Join('\n', steps)}\nat 130s heal\nat 180s restart all\nexpect healthy\nexpect voters {servers + added}";
    }
}
