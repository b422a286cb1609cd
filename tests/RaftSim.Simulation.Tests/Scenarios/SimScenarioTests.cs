using System.Text;

namespace RaftSim.Simulation.Tests.Scenarios;

/// <summary>Tests parsing and running scenarios, and their error messages.</summary>
public sealed class SimScenarioTests
{
    private const string Script = """
        # A leader that is cut off is succeeded, and finds back.
        seed 42
        servers 5
        requests every 50ms
        for 20s

        at 2s   expect leader
        at 2s   autopilot leader MinQuorum=3 CleanupDeadServers=false LastContactThreshold=1s
        at 3s   partition s0 s1 | s2 s3 s4
        at 4s   crash s2 lose-all           # one of the majority
        at 6s   restart s2
        at 8s   heal
        at 9s   expect committed 5
        at 9s   isolate leader
        at 11s  heal
        at 12s  propose s1 "some words # no comment"
        at 12s  transfer s1 s2
        at 13s  pause s1 500ms
        at 13s  slow-disk s2 100
        at 13s  full-disk s3
        at 14s  slow-disk s2 1
        at 14s  free-disk s3
        at 15s  block s0 s1
        at 15s  kill s4
        at 16s  heal
        at 16s  restart s4
        at 19s  expect voters 5
        """;

    [Fact]
    public void A_scenario_does_what_it_says()
    {
        using StringWriter trace = new();
        SimulationResult result = SimScenario.Parse(Script).Run(trace).RequireSuccess();
        Assert.Equal(5, result.Servers);
        Assert.True(result.Elections > 1);
        Assert.True(result.Acknowledged > 100);
        Assert.Equal(1, result.Faults[FaultKind.Crash]);
        Assert.Equal(1, result.Faults[FaultKind.Kill]);
        string text = trace.ToString();
        Assert.Contains("\n4s s2 crashes; unsynced data: LoseAll\n", text, StringComparison.Ordinal);
        Assert.Contains("\n12s scenario: at 12s propose s1 \"some words # no comment\"\n", text, StringComparison.Ordinal);
        Assert.Contains(": transfer leadership to s2:4647\n", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_scenario_is_read_as_it_is_written()
    {
        SimScenario report = SimScenario.Parse(Script);
        SimScenario again = SimScenario.Parse(report.ToString());
        Assert.Equal(report.ToString(), again.ToString());
        Assert.Equal(report.Run().TraceHash, again.Run().TraceHash);
    }

    [Fact]
    public void A_scenario_of_a_seed_is_the_run_of_that_seed()
    {
        SimulationResult seed = SimWorld.Swarm(711).Run(Duration.Seconds(5));
        SimulationResult scenario = SimScenario.Parse("seed 711\nswarm\nfaults all\nfor 5s").Run();
        Assert.Equal(seed.TraceHash, scenario.TraceHash);
    }

    // A shortened run with the original planned length is the same up to its end, including newcomers.
    [Fact]
    public void A_run_that_is_planned_longer_is_the_same_up_to_its_end()
    {
        const string World = "seed 2\nswarm\nzones 3\nfaults crash\n";
        using StringWriter whole = new();
        using StringWriter cut = new();
        SimScenario.Parse($"{World}for 20s").Run(whole);
        SimScenario.Parse($"{World}for 6s\nplanned 20s").Run(cut);
        string[] lines = whole.ToString().Split('\n');
        string[] expected = [.. lines.TakeWhile(line => !line.StartsWith("6.", StringComparison.Ordinal))];
        Assert.Contains(expected, line => line.EndsWith(" starts", StringComparison.Ordinal));
        Assert.Equal(expected, cut.ToString().Split('\n')[..expected.Length]);
    }

    [Fact]
    public void Wiped_and_removed_servers_come_back()
    {
        using StringWriter trace = new();
        SimulationResult result = SimScenario.Parse("""
            for 30s
            at 3s wipe s2
            at 4s restart s2
            at 20s remove s0 s1
            """).Run(trace).RequireSuccess();
        Assert.Equal(1, result.Faults[FaultKind.Wipe]);
        IEnumerable<string> configurations = trace.ToString().Split('\n')
            .Where(static line => line.Contains(" s0 ConfigurationChanged: ", StringComparison.Ordinal))
            .Select(static line => line.Split(": ")[^1]);
        Assert.Equal(
            [
                "s0, s1",
                "s0, s1, s2 (non-voter)",
                "s0, s2 (non-voter)",
                "s0, s2 (non-voter), s1 (non-voter)",
                "s0, s2, s1 (non-voter)",
                "s0, s2, s1",
            ],
            configurations);
    }

    [Fact]
    public void Disks_and_links_fail_as_a_scenario_says()
    {
        using StringWriter trace = new();
        SimulationResult result = SimScenario.Parse("""
            seed 3
            requests every 20ms
            for 30s
            at 3s   stall-disk s1 500ms
            at 4s   fail-sync s1
            at 5s   stall-bulk s0 s1
            at 6s   free-bulk s0 s1
            at 8s   slow-link s0 s1 500
            at 9s   slow-link s0 s1 1
            at 10s  limit-link s0 s1 2000
            at 11s  limit-link s0 s1 none
            at 12s  cut-link s0 s2
            at 13s  mend-link s0 s2
            at 14s  slow-link s0 s1 1000
            at 15s  reset-link s0 s1
            at 16s  heal
            at 17s  rot s2
            at 18s  crash s2
            """).Run(trace).RequireSuccess();
        AssertEach(
            (FaultKind[])
            [
                FaultKind.StalledDisk, FaultKind.FailedSync, FaultKind.Bandwidth, FaultKind.CutLink, FaultKind.ConnectionReset,
                FaultKind.BitRot, FaultKind.BulkStall,
            ],
            kind => Assert.Equal(1, result.Faults[kind]));
        Assert.Equal(2, result.Faults[FaultKind.SlowLink]);
        string text = trace.ToString();
        Assert.Contains("\n6s link s0>s1 is back to normal\n", text, StringComparison.Ordinal);
        Assert.Contains("\n9s link s0>s1 is back to normal\n", text, StringComparison.Ordinal);
        Assert.Contains("\n11s link s0>s1 is back to normal\n", text, StringComparison.Ordinal);
        Assert.Contains("\n13s s0 and s2 can reach each other again\n", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("at 0s expect leader", "there is no leader")]
    [InlineData("at 2s expect committed 9999", "expect committed 9999: but ")]
    [InlineData("at 5s expect voters 9", "expect voters 9: but there are 3")]
    [InlineData("at 1s crash s1\nat 2s propose s1 text", "s1 is down and cannot receive requests")]
    [InlineData("at 1s cut-link s0 s0", "s0 has no link to itself")]
    [InlineData("at 1s partition s0 | s1", "a partition must name all 3 servers, or only one side")]
    public void An_unmet_expectation_fails_the_run(string lines, string why)
    {
        Violation violation = Assert.IsType<Violation>(SimScenario.Parse(lines).Run().Violation);
        Assert.Equal("scenario", violation.Checker);
        Assert.Contains(why, violation.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void The_trace_of_a_failure_is_written_out_at_once()
    {
        using MemoryStream written = new();
        using StreamWriter trace = new(written, bufferSize: 1 << 20);
        SimScenario.Parse("at 2s expect voters 5").Run(trace);
        Assert.Contains("2s FAILED scenario: ", Encoding.UTF8.GetString(written.ToArray()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("seed x", 6, "must be a whole number from 0 to 18446744073709551615")]
    [InlineData("\nseed 1\nseed 2", 1, "appears twice")]
    [InlineData("servers 0", 9, "must be a whole number from 1 to 1000")]
    [InlineData("servers 1001", 9, "must be a whole number from 1 to 1000")]
    [InlineData("faults flood", 8, "'flood' is not a fault: use all, none, or some of drop, ")]
    [InlineData("calm seas", 6, "'seas' is not a trait: use some of messages distance pace clocks ")]
    [InlineData("requests every 0s", 16, "must be a time above 0, such as 50ms")]
    [InlineData("requests every 1ns", 16, "must be a time above 0, such as 50ms, and at least 10")]
    [InlineData("requests every 10us", 16, "must make at most 2000000 requests")]
    [InlineData("for ever", 5, "must be a time above 0 and up to 8760h, such as 90s or 10m")]
    [InlineData("planned 0s", 9, "must be a time above 0 and up to 8760h, such as 90s or 10m")]
    [InlineData("only you", 6, "a decision must be one of: strike FAULT N at TIME; message FAULT FROM TO N; ")]
    [InlineData("only strike drop 1 at 1s", 6, "a decision must be one of: ")]
    [InlineData("only message crash s0 s1 1", 6, "a decision must be one of: ")]
    [InlineData("at noon heal", 4, "at must be followed by a time, such as 1500ms, and a verb")]
    [InlineData("at -1s heal", 4, "at must be followed by a time, such as 1500ms, and a verb")]
    [InlineData("at 1s dance", 7, "a verb must be one of: crash, kill, ")]
    [InlineData("at 1s crash x1", 13, "'x1' is not a server: use leader, or s0, s1 and so on")]
    [InlineData("at 1s block s0 y", 16, "'y' is not a server: use leader, or s0, s1 and so on")]
    [InlineData("at 1s crash s1 some", 16, "'some' is not a loss mode for unsynced data: use ")]
    [InlineData("at 1s pause s1 0s", 16, "'0s' must be a time above 0, such as 2s")]
    [InlineData("at 1s slow-disk s1 0", 20, "'0' must be a whole number above 0; 1 is normal speed")]
    [InlineData("at 1s stall-disk s1 0s", 21, "'0s' must be a time above 0, such as 2s")]
    [InlineData("at 1s slow-link s0 s1 x", 23, "'x' must be a whole number above 0; 1 is normal speed")]
    [InlineData("at 1s limit-link s0 s1 99", 24, "'99' must be none, or at least 100 bytes per second")]
    [InlineData("at 1s partition s0 | s0", 22, "'s0' must be a server that is not on the other side")]
    [InlineData("at 1s propose leader some words", 7,
        "a text with spaces must be in quotation marks: propose WHO \"some words\"")]
    [InlineData("at 1s autopilot s0 Color=red", 20, "'Color=red' is not a setting: use ")]
    [InlineData("at 1s expect rain", 14, "the conditions are: leader; leader WHO; no-leader; ")]
    [InlineData("at 1s crash s3", 13, "there is no s3: servers are s0 to s2")]
    [InlineData("for 2s\nat 3s heal", 4, "must not be after the end, which is at 2s")]
    [InlineData("only message drop s0 s3 1", 6, "servers are s0 to s2")]
    [InlineData("only blow 1 1 s4 at 2s", 6, "servers are s0 to s2")]
    [InlineData("hello", 1, "a line must be one of: seed N; servers N; ")]
    [InlineData("swarm 3", 1, "must be: swarm")]
    [InlineData("for 5s\nat 1s pause s1", 7, "must be: pause WHO... TIME")]
    [InlineData("for", 1, "must be: for TIME")]
    [InlineData("version latest", 9, "'latest' must be a version, such as 1.9.0")]
    [InlineData("zone leader s0", 6, "'leader' already means something else: choose another name")]
    [InlineData("zone east leader", 11, "the seed decides which server that is: name a server, such as s0")]
    [InlineData("name a s0\nname A s1", 6, "'A' is already a name")]
    [InlineData("name a s0\nat 1s stop s0", 12, "there is no s0: servers are a, s1, s2")]
    [InlineData("zones 2\nat 1s stop z5", 12, "'z5' is not a server: use leader, or s0, s1 and so on, or a zone: z0, z1")]
    [InlineData("at 1s stop any 4", 16, "the number after 'any' must be from 1 to 3")]
    [InlineData("at 1s stop any", 12, "the number after 'any' must be from 1 to 3")]
    [InlineData("at 1s stop any-zone", 12, "no server has a redundancy zone")]
    [InlineData("at 1s stop new", 12, "no line adds a server, such as: at 10s add 1")]
    [InlineData("at 1s add 0", 11, "add N [version V] [zone ZONE]: N must be a whole number from 1 to 997")]
    [InlineData("at 1s add 1 version", 13, "add N [version V] [zone ZONE]: V must be a version, such as 1.9.0")]
    [InlineData("at 1s upgrade s1 soon", 18, "'soon' must be a version, such as 1.9.0")]
    [InlineData("autopilot MinQuorum=many", 11, "'MinQuorum=many': must be a whole number, 0 or more")]
    [InlineData("swarm\nversion 1.2.3", 1, "cannot be used with swarm, where the seed defines the servers")]
    [InlineData("expect healthy within", 16, "within must be followed by a time, such as 30s")]
    [InlineData("never healthy for", 15, "for must be followed by a time, such as 5s: never CONDITION for TIME")]
    public void An_error_is_reported_with_its_position(string text, int column, string rule)
    {
        Assert.False(SimScenario.TryParse(text, out _, out string error));
        string[] lines = text.Split('\n');
        Assert.StartsWith($"line {lines.Length}, column {column}: {lines[^1]}: {rule}", error, StringComparison.Ordinal);
        Assert.Equal(error, Assert.Throws<FormatException>(() => SimScenario.Parse(text)).Message);
    }
}
