using RaftSim.WhatIf.Nomad;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Nomad;

/// <summary>Tests the rules of the model of Nomad that no recording shows. Each scenario states its own expectations.</summary>
public sealed class NomadRuleTests
{
    [Theory]
    [InlineData("servers 6;zones 3;at 1s expect voters 6")]
    [InlineData("servers 4;replica s3;at 1s expect voters 4")]
    [InlineData("version 1.9.0;for 40s;at 1s add 1 version 1.10.0;expect voters 4")]
    public void The_community_edition_ignores_zones_and_upgrades(string lines)
    {
        AssertMet("product nomad;for 5s", lines);
        Assert.NotEmpty(Tell("product nomad-enterprise;for 5s", lines, 1).Broken);
    }

    [Theory]
    [InlineData("servers 6;zones 3;at 1s expect voters 3")]
    [InlineData("servers 4;zones 3;leads s1;waiting s3 healthy 1h;for 80s;at 1s kill s0;at 30s expect no-vote s3;expect vote s3")]
    [InlineData("servers 5;replica s3;waiting s4;at 1s expect voters 3")]
    [InlineData("version 1.9.0;for 80s;at 1s add 3 version newer;expect version newer;expect voters 3")]
    public void Enterprise_has_zones_and_migrations(string lines) => AssertMet("product nomad enterprise;for 5s", lines);

    [Theory]
    [InlineData("leads s2;at 0s expect leader s2")]
    [InlineData("timing raft_multiplier=10;requests every 50ms;never unhealthy")]
    [InlineData("servers 5;waiting s3 s4 healthy 1m;for 90s;at 10s kill s0 s1;expect no-leader")]
    [InlineData("servers 5;down s3 s4;for 90s;at 10s kill s0;expect no-leader")]
    [InlineData("servers 4;autopilot ServerStabilizationTime=1h;waiting s0 healthy 59m;"
        + "for 90s;at 55s expect voters 3;expect voters 4")]
    public void The_described_state_holds_at_the_first_event(string lines) => AssertMet("product nomad;for 5s", lines);

    // A leader without a majority steps down within its lease, and a server that autopilot removed returns by gossip.
    [Theory]
    [InlineData("leads s0;for 200s;at 1s isolate s0;at 8s expect leader;at 70s expect removed s0;at 70s heal;expect voters 3")]
    [InlineData("leads s0;at 1s kill s1 s2;at 2s expect no-leader")]
    [InlineData("leads s0;for 100s;at 1s cut-link s0 s1;expect leader s0;expect voters 3;expect unhealthy")]
    [InlineData("leads s0;for 20s;at 1s delay s2 400ms;at 1s expect unhealthy within 15s;expect leader s0")]
    public void Faults_of_the_network_have_Nomads_effects(string lines) => AssertMet("product nomad;for 5s", lines);

    // Operators' requests work as in Nomad, which admits a removed server again while gossip lists it as alive.
    [Theory]
    [InlineData("leads s0;at 1s transfer s1 s2;at 2s expect leader s2")]
    [InlineData("leads s0;for 90s;at 1s remove s0 s2;at 1100ms expect removed s2;expect voters 3")]
    [InlineData("servers 5;leads s0;for 90s;at 1s kill s3 s4;at 2s remove-dead;at 35s expect servers 3;expect servers 3")]
    [InlineData("leads s0;for 70s;at 1s autopilot CleanupDeadServers=false;at 2s kill s1;expect voters 3")]
    [InlineData("leads s0;for 100s;at 1s wipe s1;at 6s restart s1;at 7s expect unhealthy within 4s;expect vote s1")]
    [InlineData("version 1.9.0;for 80s;at 1s upgrade all 1.10.0;expect version 1.10.0;expect voters 3;expect healthy")]
    public void Requests_of_operators_have_Nomads_effects(string lines) => AssertMet("product nomad;for 5s", lines);

    // Servers that leave do so as in Nomad: together with the leader, and with a restart before they have ended.
    [Theory]
    [InlineData("for 20s;at 1s stop s0 s1;expect leader s2;expect servers 1")]
    [InlineData("for 40s;at 1s stop s1;at 2s restart s1;expect voters 3")]
    public void A_server_that_leaves_waits_for_its_removal(string lines) =>
        AssertMet("product nomad;timing leave_on_terminate=true;leads s0", lines);

    [Fact]
    public void A_late_leader_of_an_old_term_is_harmless() => Assert.True(Tell(
        "product nomad;for 30s", "leads s0;at 1s delay all 50ms;at 2s transfer s0 s1;at 2100ms pause s1 20s", 1).Survives);

    [Theory]
    [InlineData("nomad")]
    [InlineData("raftsim")]
    public void The_end_of_an_earlier_partition_is_in_the_report(string product) => Assert.Single(
        Tell($"product {product};for 9s", "at 1s isolate s1;at 3s isolate s2;at 5s heal;at 7s partition s0", 1).Lines,
        static line => line.Text.Contains("The earlier partition ends.", StringComparison.Ordinal));

    // A suspicion lasts 30 s with five servers. With six it needs four confirmations for that, and it grows from eleven.
    [Theory]
    [InlineData(5, 0, 30_000)]
    [InlineData(6, 0, 180_000)]
    [InlineData(7, 3, 50_850)]
    [InlineData(7, 6, 30_000)]
    [InlineData(100, 4, 60_000)]
    public void A_suspicion_shortens_with_confirmations(int servers, int others, int milliseconds)
    {
        Suspicion suspicion = new(reporter: 0, Duration.Zero, servers);
        foreach (int from in Enumerable.Range(0, others + 1).SelectMany(static from => new[] { from, from }))
        {
            suspicion.Confirm(from);
        }

        Assert.Equal(Duration.Milliseconds(milliseconds), suspicion.Deadline);
    }

    [Fact]
    public void A_run_depends_only_on_its_seed()
    {
        const string Lines = "servers 5;at 1s kill any 2";
        string[] reports =
            [.. new ulong[] { 1, 1, 2 }.Select(seed => string.Join('\n', Tell("product nomad;for 60s", Lines, seed).Lines))];
        Assert.Equal(reports[0], reports[1]);
        Assert.NotEqual(reports[0], reports[2]);
        Assert.Throws<OperationCanceledException>(
            () => SimScenario.Parse("product nomad\nfor 8760h").Report(static () => true, 1));
    }

    private static void AssertMet(string defaults, string lines)
    {
        for (ulong seed = 1; seed <= 3; seed++)
        {
            RunReport report = Tell(defaults, lines, seed);
            Assert.True(report.Broken.Count == 0, $"seed {seed}:\n{string.Join('\n', report.Lines)}");
        }
    }

    private static RunReport Tell(string defaults, string lines, ulong seed)
    {
        IEnumerable<string> all = $"{lines};{defaults}".Split(';')
            .DistinctBy(static line => line.StartsWith("for ", StringComparison.Ordinal) ? "for" : line, StringComparer.Ordinal);
        return SimScenario.Parse(string.Join('\n', all)).Tell(seed);
    }
}
