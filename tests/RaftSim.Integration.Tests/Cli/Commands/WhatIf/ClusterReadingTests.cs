using Microsoft.AspNetCore.Builder;
using RaftSim.Cli;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Simulation;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>What <c>what-if --from</c> makes of a cluster's answers: the lines, what it found and what it assumed.</summary>
public sealed class ClusterReadingTests
{
    private const string Zones = """{"LastContactThreshold":"200ms","EnableRedundancyZones":true}""";

    [Fact]
    public async Task A_cluster_of_Nomad_is_read_whole()
    {
        FakeNomad nomad = FakeNomad.With(new("n10") { IsVoter = false }, new("n4") { IsInRaft = false, Status = "left" });

        WhatIfCluster read = await (nomad with
        {
            Config = """{"LeaveOnTerm":true,"Server":{"RaftMultiplier":5}}""",
            Settings = """{"LastContactThreshold":"200ms","MinQuorum":3}""",
        }).ReadAsync();

        AssertLines(
            read, "product nomad", "servers n1 n2 n3 n10", "leads n2", "waiting n10 healthy 4s", "version 1.11.3 n10",
            "timing raft_multiplier=5 leave_on_terminate=true");
        Assert.Equal(
            [
                "Nomad 1.11.3, community edition, 4 servers. n2 leads. n1, n2 and n3 vote.",
                "n10 has no vote, and has been healthy for 4s.",
                "n4 is no longer a member.",
                "Autopilot has MinQuorum=3. n1 has raft_multiplier=5 and leave_on_terminate=true.",
            ],
            read.Findings);
        Assert.Equal(
            [
                "The leader is new, and may give votes sooner than the simulated one.",
                "All servers have the timing of n1, which reports only its own.",
                "The network and the disks are fast, and the load is light.",
            ],
            read.Assumptions);
    }

    [Fact]
    public async Task Servers_without_a_vote_do_not_count_as_voters()
    {
        WhatIfCluster read = await FakeNomad.With(new("n4") { IsVoter = false }, new("n5") { IsVoter = false }).ReadAsync();

        Assert.True(SimScenario.TryRead("at 10s kill n1 n3\nexpect no-leader", read.Cluster, out SimScenario scenario, out _));
        Assert.Empty(scenario.Tell(1).Broken);
    }

    [Theory]
    [InlineData("1.11.3+ent", "1.11.3+ent", "nomad-enterprise", "modelled from its documentation alone")]
    [InlineData("1.11.3", "1.11.3+ent", "nomad-enterprise", "run both editions")]
    [InlineData("1.11.3+ent", "1.11.3", "nomad", "run both editions")]
    [InlineData("1.8.0", "1.8.0", "nomad", "behave like Nomad 1.11")]
    public async Task The_edition_is_that_of_the_leader(string follower, string leader, string product, string assumed)
    {
        WhatIfCluster read = await new FakeNomad(new("n1") { Build = follower }, new("n2") { Build = leader }).ReadAsync();

        AssertLines(read, $"product {product}", $"version {follower} n1", "timing raft_multiplier=1 leave_on_terminate=false");
        AssertAssumptions(read, assumed);
    }

    // Only Enterprise has read replicas. The community edition's waits for a vote, and its zones are said to be ignored.
    [Theory]
    [InlineData("1.11.3+ent", "replica n3", "A zone has several voters")]
    [InlineData("1.11.3", "waiting n3 healthy 4s", "stores the settings for zones and upgrades, and ignores them")]
    public async Task Zones_and_replicas_depend_on_the_edition(string build, string line, string assumed)
    {
        FakeServer voter = new("n1") { Build = build, Zone = "a" };
        FakeServer replica = new("n3") { Build = build, IsVoter = false, IsReplica = true };
        FakeNomad nomad = new(voter, voter with { Name = "n2", Id = "2" }, replica);

        WhatIfCluster read = await (nomad with { Settings = Zones }).ReadAsync();

        AssertLines(read, line, "zone a n2");
        Assert.Contains("Zones: a (n1, n2).", read.Findings);
        AssertAssumptions(read, assumed);
    }

    [Theory]
    [InlineData("failed", 2, "40ms", true, "n4 has failed.")]
    [InlineData("left", 2, "40ms", true, "n4 has left or is unknown")]
    [InlineData(null, 2, "40ms", true, "n4 reports no version, and is assumed to run 1.11.3.")]
    [InlineData("alive", 0, "0s", true, "n4 is unhealthy.")]
    [InlineData("alive", 2, "12s", true, "n4 is unhealthy.")]
    [InlineData("alive", 2, "300ms", false, "n4 is assumed to recover")]
    public async Task An_unhealthy_server_is_down_unless_it_responds(
        string? status, int term, string contact, bool isDown, string said)
    {
        WhatIfCluster read = await FakeNomad.With(
            new FakeServer("n4") { Status = status, IsHealthy = false, LastTerm = term, LastContact = contact }).ReadAsync();

        Assert.Equal(isDown, LinesOf(read).Any(static line => line is "down n4" or "just-died n4"));
        AssertLines(read, "version 1.11.3 n4");
        Assert.Contains(read.Findings.Concat(read.Assumptions), line => line.Contains(said, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("1.11.3", true)]
    [InlineData("1.11.3+ent", false)]
    public async Task An_overdue_promotion_is_reported(string build, bool isOverdue)
    {
        FakeNomad nomad = FakeNomad.With(new FakeServer("n4") { IsVoter = false, StableSeconds = 86_400, Zone = "a" });
        nomad = nomad with { Servers = [.. nomad.Servers.Select(one => one with { Build = build })], Settings = Zones };

        WhatIfCluster read = await nomad.ReadAsync();

        AssertLines(read, "waiting n4 healthy 10s");
        Assert.Equal(isOverdue, read.Assumptions.Any(static line => line.StartsWith("n4 should have", StringComparison.Ordinal)));
    }

    // A cluster is read when it has no leader, which is when an operator needs an answer most.
    [Fact]
    public async Task A_cluster_without_a_leader_is_read_from_what_the_server_last_knew()
    {
        FakeNomad nomad = new(new("n1"), new("n2") { Status = "failed" }, new("n3") { Status = "failed" }) { Leader = null };

        WhatIfCluster read = await nomad.ReadAsync();

        AssertLines(read, "down n2", "down n3");
        Assert.Contains("There is no leader.", read.Findings[0], StringComparison.Ordinal);
        AssertAssumptions(read, "Without a leader");
        const string Lines = "at 5s expect no-leader\nat 10s restart n2\nexpect leader";
        Assert.True(SimScenario.TryRead(Lines, read.Cluster, out SimScenario scenario, out _));
        Assert.Empty(scenario.Tell(1).Broken);
    }

    [Fact]
    public async Task A_cluster_with_living_servers_and_no_leader_is_refused()
    {
        UsageException refusal = await Assert.ThrowsAsync<UsageException>((FakeNomad.With() with { Leader = null }).ReadAsync);

        Assert.Contains("no leader responds, although 3 of 3 voters look alive", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_token_may_not_read_is_assumed()
    {
        WhatIfCluster read = await (FakeNomad.With() with { Denied = ["/v1/agent/self", "/v1/operator/raft/configuration"] })
            .ReadAsync();

        AssertLines(read, "product nomad", "servers n1 n2 n3", "leads n2");
        AssertAssumptions(read, "The token may not read /v1/agent/self, so all servers are assumed to have raft_multiplier=1");
    }

    [Fact]
    public async Task Servers_outside_the_cluster_are_left_out()
    {
        FakeServer far = new("far") { Region = "eu", IsInRaft = false };
        FakeNomad nomad = new(far, new("n2"), new("n5") { IsInRaft = false }) { Config = """{"Server":{"RaftMultiplier":5}}""" };

        WhatIfCluster read = await nomad.ReadAsync();

        AssertLines(read, "servers 1");
        Assert.DoesNotContain(LinesOf(read), static line => line.StartsWith("timing", StringComparison.Ordinal));
        AssertAssumptions(
            read, "eu is another region", "n5 is alive but not in the Raft configuration", "agent is not one of these");
    }

    [Fact]
    public async Task Names_that_the_language_cannot_hold_are_changed()
    {
        WhatIfCluster read = await FakeNomad.With(
            new("n1") { Id = "old", Status = null }, new("Leader") { Zone = "s9" }, new("a b#\nservers 9") { Zone = "all" },
            new("db.example.org") { Zone = "n2" }).ReadAsync();

        AssertLines(read, "down n1-2", "zone s9-2 Leader-2", "zone all-2 a-b--servers-9", "zone n2-2 db.example.org");
        AssertAssumptions(read, "n1-2 for \"n1\"", "all-2 for \"all\"");
        Assert.Equal(read.Cluster.ToString(), SimScenario.Parse(read.Cluster.ToString()).ToString());
    }

    [Fact]
    public async Task An_older_RaftSim_server_gives_an_assumption()
    {
        WhatIfCluster read = await (FakeNomad.With() with { IsRaftSim = true, Config = "{}" }).ReadAsync();

        Assert.StartsWith("RaftSim 1.11.3, 3 servers.", read.Findings[0], StringComparison.Ordinal);
        AssertAssumptions(read, "n1 does not report its timing", "assumed to have the default timing and the built-in engine");
    }

    [Theory]
    [InlineData("builtin", "Autopilot only checks health")]
    [InlineData("dotnext", "With dotnext, an election after a crash takes")]
    public async Task A_RaftSim_server_reports_its_timing_and_its_engine(string engine, string assumed)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            configure: static options => options.ReconciliationEnabled = false, engine: engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(leader);

        WhatIfCluster read = await FakeNomad.ReadAsync(api.Urls.Single());

        AssertLines(read, "timing ElectionTimeout=1s HeartbeatInterval=50ms FailureTimeout=1s AutopilotStateInterval=100ms "
            + "AutopilotReconcileInterval=200ms");
        Assert.Contains($", engine {engine}, 3 servers.", read.Findings[0], StringComparison.Ordinal);
        AssertAssumptions(read, assumed);
    }

    private static string[] LinesOf(WhatIfCluster read) => read.Cluster.ToString().Split('\n');

    private static void AssertLines(WhatIfCluster read, params string[] lines) =>
        AssertEach(lines, line => Assert.Contains(line, LinesOf(read), StringComparer.Ordinal));

    private static void AssertAssumptions(WhatIfCluster read, params string[] parts) =>
        AssertEach(parts, part => Assert.Contains(part, string.Join('\n', read.Assumptions), StringComparison.Ordinal));
}
