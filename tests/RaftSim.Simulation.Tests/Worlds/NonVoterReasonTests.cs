using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the reasons for servers without a vote, and the notes on settings.</summary>
public sealed class NonVoterReasonTests
{
    [Fact]
    public void A_plain_cluster_has_neither()
    {
        AutopilotExplanation explanation = Explain(new(1));

        Assert.Empty(explanation.Notes);
        Assert.Equal(["", "", ""], explanation.Servers.Select(one => one.NonVoterReason));
    }

    [Fact]
    public void A_replica_and_a_standby_keep_their_outlook()
    {
        SimWorld world = World(5, (n, server) => n == 4 ? server.WithNonVotingServer() : server.WithRedundancyZone($"z{n % 3}"));
        world.SetAutopilot(new() { EnableRedundancyZones = true });

        AutopilotExplanation explanation = Explain(world);

        Assert.Equal(["read replica, started with --non-voting-server", "standby of zone z0"], Reasons(explanation));
        AssertEach(explanation.Servers, one => Assert.Equal(("nothing to do", false), (one.Outlook, one.AwaitsPromotion)));
        Assert.Empty(explanation.Notes);
        Assert.Contains("s4.global: alive, in contact and up to date; no vote: read", TimeoutOf(world), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1.9.0", 3, "version 1.9.0 is older than 2.0.0", true)]
    [InlineData("1.9.0", 1, "version 1.9.0 is older than 2.0.0", true)]
    [InlineData("3.0.0", 3, "version 2.0.0 is older than 3.0.0", false)]
    [InlineData("3.0.0", 2, "the migration to 3.0.0 awaits more servers of that version", false)]
    public void Only_older_newcomers_suggest_a_rollback(string version, int count, string reason, bool isRollback)
    {
        SimWorld world = World(3 + count, (n, server) => server.WithUpgradeVersion(n < 3 ? "2.0.0" : version), newcomers: count);
        world.SetAutopilot(new() { EnableCustomUpgrades = true });
        for (int i = 0; i < count; i++)
        {
            world.AddServer();
        }

        AutopilotExplanation explanation = Explain(world);

        Assert.Equal(Enumerable.Repeat(reason, count), Reasons(explanation));
        Assert.Equal(
            isRollback ? [true] : [],
            explanation.Notes.Select(note => note.EndsWith(" -disable-upgrade-migration=true", StringComparison.Ordinal)));

        world.SetAutopilot(new() { EnableCustomUpgrades = true, DisableUpgradeMigration = true });
        Assert.Empty(Reasons(Explain(world)));
    }

    [Theory]
    [InlineData(true, true, "awaiting promotion")]
    [InlineData(true, false, "not healthy")]
    [InlineData(false, true, "reconciliation is off")]
    public void Every_other_non_voter_has_a_reason_too(bool reconciles, bool isUp, string reason)
    {
        SimWorld world = World(4, (_, server) => server with { ReconciliationEnabled = reconciles }, newcomers: 1);
        world.SetAutopilot(new() { CleanupDeadServers = false, ServerStabilizationTime = Duration.Seconds(200) });
        world.RunFor(Duration.Seconds(210));
        int newcomer = world.AddServer();
        world.WaitForHealth(health => health.Healthy && health.Servers.Count == 4);
        if (!isUp)
        {
            world.Kill(newcomer);
        }

        Assert.Equal([reason], Reasons(Explain(world)));
    }

    [Theory]
    [InlineData(3, 1, "only 1 of 3 servers vote")]
    [InlineData(4, 2, "only 2 of 4 servers vote")]
    [InlineData(2, 1, null)]
    [InlineData(3, 3, null)]
    public void Too_few_zones_are_noted_if_three_servers_could_vote(int servers, int zones, string? expected)
    {
        SimWorld world = World(servers, (n, server) => server.WithRedundancyZone($"z{n % zones}"));
        world.SetAutopilot(new() { EnableRedundancyZones = true });

        AutopilotExplanation explanation = Explain(world);

        Assert.Equal(
            expected is null ? [] : [true], explanation.Notes.Select(note => note.Contains(expected!, StringComparison.Ordinal)));
        Assert.Equal("", explanation.Problem);
    }

    [Theory]
    [InlineData("ap_zone", "1 2 3", "EnableRedundancyZones is off.*-enable-redundancy-zones=true")]
    [InlineData("ap_zone", "1 1 1", "EnableRedundancyZones is off. With it, only 1 of the servers would vote")]
    [InlineData("ap_version", "1 1 2", "EnableCustomUpgrades is off.*-enable-custom-upgrades=true")]
    [InlineData("ap_version", "1 1 2", "DisableUpgradeMigration is set")]
    [InlineData("ap_prune_delay", "9s 9s 9s", "CleanupDeadServers is off")]
    public void A_timeout_names_the_switch_that_keeps_tags_from_having_an_effect(string tag, string values, string expected)
    {
        SimWorld world = World(3, (n, server) => server with
        {
            Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { [tag] = values.Split(' ')[n] },
        });
        world.SetAutopilot(new() { CleanupDeadServers = false, DisableUpgradeMigration = true });

        Assert.Matches($"(?m)^note: .* tags have no effect, because {expected}$", TimeoutOf(world));
    }

    private static SimWorld World(int servers, Func<int, ServerOptions, ServerOptions> configure, int newcomers = 0) =>
        new(1, servers, new() { Configure = configure, Newcomers = newcomers, NewcomersJoin = newcomers > 0 });

    // Asks a follower, once autopilot has had the time for its changes.
    private static AutopilotExplanation Explain(SimWorld world)
    {
        world.RunFor(Duration.Seconds(90));
        int follower = world.AwaitLeader() == 0 ? 1 : 0;
        return world.Ask<AutopilotExplanationReply>(follower, new GetAutopilotExplanationRequest()).Explanation;
    }

    private static IEnumerable<string> Reasons(AutopilotExplanation explanation) =>
        explanation.Servers.Select(one => one.NonVoterReason).Where(reason => reason.Length > 0).Order(StringComparer.Ordinal);

    private static string TimeoutOf(SimWorld world) =>
        Assert.Throws<TimeoutException>(() => world.WaitForHealth(_ => false, Duration.Seconds(5))).Message;
}
