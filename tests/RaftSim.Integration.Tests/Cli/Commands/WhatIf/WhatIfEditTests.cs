using System.CommandLine;
using RaftSim.Cli;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the options of what-if that add lines to a scenario or change them. Nothing is run.</summary>
[Deterministic]
public sealed class WhatIfEditTests
{
    [Theory]
    [InlineData("", "--kill leader,s1 --restart-after 5s", "10s kill leader s1;15s restart all;1m0s")]
    [InlineData("", "--kill s1 --restart-after 30s", "10s kill s1;40s restart all;1m10s")]
    [InlineData("for 60s", "--kill s1 --restart-after 30s", "10s kill s1;40s restart all;1m0s")]
    [InlineData("expect leader", "--kill s1 --restart-after 30s", "10s kill s1;40s restart all;1m0s expect leader;1m0s")]
    [InlineData("autopilot ServerStabilizationTime=1h", "--kill s1", "10s kill s1;1m0s")]
    [InlineData("autopilot ServerStabilizationTime=1h", "--add 1", "20s add 1;10m0s")]
    [InlineData("servers 9", "--upgrade all", "10s upgrade all newer;2m19s")]
    [InlineData("", "--delay s1,s2=150ms", "10s delay s1 s2 150ms;1m0s")]
    [InlineData("", "--delay 20ms --product nomad", "10s delay all 20ms;3m0s")]
    [InlineData(
        "at 5s stop s0;at 9s restart s0;at 12s stop s1;at 14s expect leader;at 55s stop s2", "--spacing 20s",
        "5s stop s0;9s restart s0;29s stop s1;31s expect leader;1m12s stop s2;1m42s")]
    [InlineData("waiting s2;at 10s stop s0 s1", "--spacing 20s", "30s stop s0 s1;1m20s")]
    [InlineData(
        "at 5s stop any 2;at 5s expect leader", "--spacing 20s --one-at-a-time",
        "5s stop any 1;25s stop any 1;25s expect leader;1m20s")]
    [InlineData(
        "at 5s stop s0;at 5s kill s1;at 9s restart all", "--spacing 20s --one-at-a-time",
        "5s stop s0;9s restart s0;29s kill s1;33s restart all;1m24s")]
    [InlineData(
        "zones 2;at 5s crash s0 s1;at 6s kill any 2;at 7s stop z0", "--spacing 1s --one-at-a-time",
        "5s crash s0 s1;6s kill any 2;7s stop z0;1m0s")]
    [InlineData(
        "at 5s kill s0;at 6s kill s1;at 20s stop s2", "--remove-dead",
        "5s kill s0;5.5s remove-dead;6s kill s1;18s remove-dead;20s stop s2;1m0s")]
    [InlineData(
        "servers n1 n2 n3;at 5s add 2;at 9s kill n4 n1;expect voters 3", "--more-servers 2",
        "5s add 2;9s kill n6 n1;1m0s expect voters 5;1m0s")]
    [InlineData(
        "down s1", "--rolling reboot --restart-after 5s", "10s stop s0;15s restart s0;45s stop s2;50s restart s2;1m20s")]
    [InlineData(
        "zones 2;replica s2;autopilot ServerStabilizationTime=20s", "--rolling replace",
        "10s add 1 zone z0;50s stop s0;1m20s add 1 zone z1;2m0s stop s1;2m30s")]
    public void An_option_changes_the_steps(string scenario, string options, string expected)
    {
        WhatIfScenario asked = Ask(scenario, options);
        string steps = string.Concat(asked.Lines.Select(static line => $"{line.At} {line.Text};"));
        Assert.Equal(expected, $"{steps}{asked.Scenario.Duration}");
    }

    [Theory]
    [InlineData("readdress s1")]
    [InlineData("swap-addresses s1 s2")]
    [InlineData("update-peers s1")]
    [InlineData("fail-sync s1")]
    public void Spacing_postpones_a_step_that_stops_a_server_as_a_side_effect(string step) =>
        Assert.Equal(Duration.Seconds(25), Ask($"at 5s stop s0;at 6s {step}", "--spacing 20s").Lines.Last().At);

    [Fact]
    public void More_servers_resemble_the_others()
    {
        string text = Ask("servers a1 a2 a3;version 1.9.0;zone x a1 a2;zone y a3", "--more-servers 2").Scenario.ToString();
        Assert.Contains("\nservers a1 a2 a3 a4 a5\n", text, StringComparison.Ordinal);
        Assert.Contains("\nzone z2 a4\nversion 1.9.0 a4\nzone y a5\n", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Product_and_timing_come_from_options() => Assert.Contains(
        "\nproduct nomad-enterprise\ntiming raft_multiplier=5 leave_on_terminate=true\n",
        Ask("product nomad;timing raft_multiplier=2",
            "--product nomad-enterprise --timing raft_multiplier=5 --timing leave_on_terminate=true").Scenario.ToString(),
        StringComparison.Ordinal);

    private static WhatIfScenario Ask(string scenario, string options)
    {
        RootCommand root =
            CommandLine.CreateRoot(new Terminal { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." });
        return new WhatIfInput("q.txt", scenario.Replace(';', '\n'))
            .BuildScenario(WhatIfCommandLine.ArgumentsOf(root.Parse($"what-if {options}")));
    }
}
