using System.Globalization;
using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>A random scenario, and the names of its first servers.</summary>
internal sealed record RandomScenario(string Text, string[] Names)
{
    public override string ToString() => Text;
}

/// <summary>Generates scenarios. In their templates, A and B are two servers, T is a time and D a delay.</summary>
internal static class RandomScenarios
{
    private static readonly string[] _namings = ["s{0}", "s{1}", "nomad-{1}.dc1", "n{1}"];

    private static readonly string[] _clusters =
    [
        "", "", "", "zones 3", "leads A", "waiting A", "leads A\nwaiting B healthy T", "leads A\ndown B", "down A",
        "autopilot CleanupDeadServers=false", "autopilot MinQuorum=3", "autopilot ServerStabilizationTime=1h\nwaiting B",
        "requests none", "requests every 7s", "never no-leader for 2s", "expect healthy",
    ];

    private static readonly string[] _actions =
    [
        "kill A", "kill leader", "kill any 2", "stop A", "stop leader", "crash A B", "crash all", "restart all", "restart all",
        "restart A", "pause A T", "pause leader T", "pause all T", "isolate leader", "isolate A B", "partition A B", "heal",
        "block A B", "cut-link A B", "flap-link A B 4s T", "delay A D", "delay all D", "add 1", "add 2", "add 3 version 2.0.0",
        "upgrade all 2.0.0", "transfer leader A", "remove leader A", "remove-dead", "wipe A", "wipe all", "expect leader A",
    ];

    private static readonly string[] _ofRaftSim =
    [
        "full-disk leader", "free-disk A", "stall-disk leader T", "slow-disk A 500", "slow-link A B 900", "fail-sync A",
        "readdress A", "swap-addresses A B", "copy-disk A", "end-copies", "stall-bulk A B", "limit-link A B 200",
    ];

    /// <summary>Returns a generator of scenarios about a product, which last for this number of seconds.</summary>
    public static Gen<RandomScenario> About(string product, int seconds)
    {
        bool isRaftSim = product is "raftsim";
        string[] timings = isRaftSim
            ? ["ElectionTimeout=3s", "FailureTimeout=20s", "HeartbeatInterval=300ms"]
            : ["raft_multiplier=5", "leave_on_terminate=true"];
        return from count in Gen.Elements(2, 3, 3, 4, 5, 5)
               from naming in Gen.Elements(_namings)
               let names = Enumerable.Range(0, count)
                   .Select(server => string.Format(CultureInfo.InvariantCulture, naming, server, server + 1)).ToArray()
               from cluster in Line(_clusters, names)
               from timing in Gen.Elements(["", "", "", .. timings.Select(static timing => $"timing {timing}")])
               from length in Gen.Choose(1, 4)
               from steps in Step([.. _actions, .. isRaftSim ? _ofRaftSim : []], names, seconds).ArrayOf(length)
               select new RandomScenario(
                   $"product {product}\nservers {string.Join(' ', names)}\nfor {seconds}s\n{cluster}\n{timing}\n"
                       + string.Join('\n', steps),
                   names);
    }

    // Some steps come so late that the run ends in the middle of their consequences.
    private static Gen<string> Step(string[] templates, string[] names, int seconds) =>
        from at in Gen.Frequency((8, Gen.Choose(1, seconds * 2 / 3)), (1, Gen.Choose(seconds - 2, seconds)))
        from line in Line(templates, names)
        select $"at {at}s {line}";

    private static Gen<string> Line(string[] templates, string[] names) =>
        from template in Gen.Elements(templates)
        from order in Gen.Shuffle(names)
        from time in Gen.Elements("500ms", "3s", "12s", "45s")
        from delay in Gen.Elements("40ms", "150ms", "700ms")
        select string.Join('\n', template.Split('\n').Select(line => string.Join(' ', line.Split(' ').Select(word =>
            word switch { "A" => order[0], "B" => order[1], "T" => time, "D" => delay, _ => word }))));
}
