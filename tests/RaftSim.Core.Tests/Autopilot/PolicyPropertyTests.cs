using FsCheck;
using FsCheck.Fluent;
using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

/// <summary>
/// Properties of every cluster that the whole policy brings to rest. <see cref="PolicyModel"/> already asserts that a
/// majority lives after every action, that the leader is never demoted, and that only dead servers are removed.
/// </summary>
[Extended]
public sealed class PolicyPropertyTests
{
    private static readonly Config Runs = Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithReplay(2_026, 11);

    private static readonly Gen<string> Servers =
        from role in Gen.Frequency((4, Gen.Constant("voter")), (5, Gen.Constant("nonvoter")))
        from version in Gen.Frequency((4, Gen.Constant("1.0.0")), (4, Gen.Constant("1.1.0")), (1, Gen.Constant("1.2.0-rc1")))
        from zone in Gen.Frequency((6, Gen.Elements("zone=a", "zone=b", "zone=c")), (1, Gen.Constant("")))
        from replica in Gen.Frequency((8, Gen.Constant("")), (1, Gen.Constant("replica")))
        from state in Gen.Frequency((5, Gen.Constant("")), (1, Gen.Constant("dead")))
        select $"{role} {version} {zone} {replica} {state}";

    private static readonly Gen<string> Clusters =
        from count in Gen.Choose(0, 9)
        from servers in Servers.ListOf(count)
        from leader in Servers
        select string.Join("; ", servers
            .Select((server, i) => $"s{i} {server}")
            .Prepend($"l {LeaderOf(leader)}"));

    private static readonly Gen<(string Cluster, bool HasZones, bool Migrates)> Worlds =
        from cluster in Clusters
        from hasZones in Gen.Elements(true, false)
        from migrates in Gen.Elements(true, false)
        select (cluster, hasZones, migrates);

    // The policy comes to rest, and no action on the way lowers the failure tolerance below both the previous and
    // the final value.
    [Fact]
    public void No_step_lowers_the_failure_tolerance_below_its_final_value() => Check((model, _) =>
    {
        bool waits = model.State.Upgrade!.Status == UpgradeStatus.AwaitNewVoters;
        model.Settle();

        // While an upgrade waits, the older servers determine the final value. If it starts or stops waiting on the way,
        // there are two final values.
        if (waits != (model.State.Upgrade!.Status == UpgradeStatus.AwaitNewVoters))
        {
            return;
        }

        for (int i = 1; i < model.Tolerances.Count; i++)
        {
            int least = Math.Min(model.Tolerances[i - 1], model.Tolerances[^1]);
            Assert.True(model.Tolerances[i] >= least, $"{model.Done[i - 1]} leaves {model.Tolerances[i]}: {Text(model)}");
        }
    });

    // At rest every zone with a healthy server has exactly one healthy voter, apart from substitutes for other
    // zones. While an upgrade waits, only older servers and those that already vote count; after it, older ones are
    // standbys for their zones.
    [Fact]
    public void In_the_steady_state_each_zone_has_one_voter() => Check((model, _) =>
    {
        model.Settle();
        UpgradeInfo upgrade = model.State.Upgrade!;
        bool isHeld = upgrade.Status is UpgradeStatus.Demoting or UpgradeStatus.LeaderTransfer;
        if (!model.Config.EnableRedundancyZones || !model.HasMajority || isHeld)
        {
            return;
        }

        int extra = 0;
        int unserved = 0;
        foreach (IGrouping<string, ModelServer> zone in ZonesOf(model))
        {
            bool waits = upgrade.Status == UpgradeStatus.AwaitNewVoters;
            int able = zone.Count(
                server => server.IsAlive && (!waits || server.Votes || server.Version != upgrade.TargetVersion));
            int voters = zone.Count(server => server is { Votes: true, IsAlive: true });
            Assert.True(voters > 0 || able == 0, $"zone {zone.Key} has a voter: {Text(model)}");
            extra += Math.Max(0, voters - 1);
            unserved += voters == 0 ? 1 : 0;
        }

        // If dead voters have no zone, the majority may need one surplus voter.
        int healthy = model.Servers.Count(server => server is { Votes: true, IsAlive: true });
        bool isNeeded = healthy - 1 < AutopilotEngine.Quorum(model.Voters.Count() - 1);
        Assert.True(extra <= unserved || isNeeded, $"{extra} extra voters for {unserved} zones without one: {Text(model)}");
    });

    [Fact]
    public void An_upgrade_with_enough_new_servers_ends() => Check((model, migrates) =>
    {
        model.Servers.ForEach(server => server.IsAlive = true);
        model.Config = model.Config with { EnableRedundancyZones = false };
        model.Settle();
        UpgradeInfo upgrade = model.State.Upgrade!;
        string target = upgrade.TargetVersion;
        int newer = model.Servers.Count(server => !server.IsReplica && server.Version == target);
        int old = model.Servers.Count(server => !server.IsReplica && server.Version != target);
        if (migrates && newer > 0 && newer >= old)
        {
            AssertEach(model.Servers.Where(server => server.Votes), voter => Assert.True(voter.Version == target, Text(model)));
            Assert.True(
                upgrade.Status is UpgradeStatus.Idle or UpgradeStatus.AwaitServerRemoval or UpgradeStatus.AwaitNewServers);
        }
    });

    [Fact]
    public void In_the_steady_state_no_read_replica_votes() => Check((model, _) =>
    {
        model.Settle();
        ModelServer[] others = [.. model.Servers.Where(server => server is { Votes: true, IsReplica: false })];
        if (others.Count(server => server.IsAlive) >= AutopilotEngine.Quorum(others.Length))
        {
            AssertEach(model.Servers, server => Assert.False(server.Votes && server.IsReplica && server.IsAlive, Text(model)));
        }
    });

    [Fact]
    public void Failure_tolerance_matches_the_result_of_killing_servers() => Check((model, _) =>
    {
        Revive(model);
        int tolerance = model.State.FailureTolerance;
        int voters = model.Voters.Count();
        Assert.True(voters - tolerance >= AutopilotEngine.Quorum(voters));
        Assert.True(voters - tolerance - 1 < AutopilotEngine.Quorum(voters));
    });

    // OptimisticFailureTolerance is the largest number of deaths that the cluster survives in the best order.
    // Other servers have time to take over in between, and dead servers are not removed.
    [Fact]
    public void Optimistic_failure_tolerance_matches_the_best_order_of_failures() => Check(
        (model, _) =>
        {
            Revive(model);
            bool haveZones = model.Config.EnableRedundancyZones;

            // Servers that are neither voters nor standbys can always die, so the search skips clusters that have any.
            bool haveIdle = model.State.Upgrade!.Status == UpgradeStatus.AwaitNewVoters
                || model.Servers.Exists(server => !server.Votes && !haveZones);
            if (!haveIdle && !model.Servers.Exists(server => server.IsReplica || (haveZones && server.Zone.Length == 0)))
            {
                int found = Deaths(model, new SortedDictionary<string, int>(StringComparer.Ordinal));
                Assert.True(model.State.OptimisticFailureTolerance == found, $"{found} by search: {Text(model)}");
            }
        },
        tests: 300);

    private static void Revive(PolicyModel model)
    {
        model.Servers.ForEach(server => server.IsAlive = true);
        model.Config = model.Config with { CleanupDeadServers = false };
        model.Settle();
    }

    // Returns the largest number of servers that can die one after the other while a majority survives.
    private static int Deaths(PolicyModel model, SortedDictionary<string, int> known)
    {
        string key = string.Join(';', model.Servers);
        if (known.TryGetValue(key, out int deaths))
        {
            return deaths;
        }

        foreach (ModelServer server in model.Servers.Where(server => server.IsAlive))
        {
            PolicyModel next = model.Copy();
            next.Kill(server.Id);
            if (next.HasMajority)
            {
                deaths = Math.Max(deaths, 1 + Deaths(next.Settle(), known));
            }
        }

        known[key] = deaths;
        return deaths;
    }

    [Fact]
    public void Without_tags_the_policy_decides_like_the_community_edition() => Check((model, _) =>
    {
        foreach (ModelServer server in model.Servers)
        {
            server.Zone = "";
            server.Version = "1.0.0";
            server.IsReplica = false;
        }

        (AutopilotInputs inputs, AutopilotState state) = model.Snapshot();
        PromoterChanges mine = new AutopilotPromoter().Decide(inputs, state);
        PromoterChanges theirs = new StablePromoter().Decide(inputs, state);
        Assert.Equal(theirs.Promotions, mine.Promotions);
        Assert.Empty(mine.Demotions);
        Assert.True(mine.Leader.IsNone);
    });

    private static string LeaderOf(string server) => $"leader {server[server.IndexOf(' ', StringComparison.Ordinal)..]}"
        .Replace("dead", "", StringComparison.Ordinal);

    private static void Check(Action<PolicyModel, bool> property, bool? migrates = null, int tests = 3_000) =>
        Prop.ForAll(Worlds.Select(world => world with { Migrates = migrates ?? world.Migrates }).ToArbitrary(), world =>
        {
            PolicyModel model = PolicyModel.Of(world.Cluster);
            model.Config = model.Config with
            {
                EnableRedundancyZones = world.HasZones,
                DisableUpgradeMigration = !world.Migrates,
            };
            if (model.HasMajority)
            {
                property(model, world.Migrates);
            }
        }).Check(Runs.WithMaxTest(tests));

    private static IEnumerable<IGrouping<string, ModelServer>> ZonesOf(PolicyModel model) => model.Servers
        .Where(server => !server.IsReplica && server.Zone.Length > 0)
        .GroupBy(server => server.Zone, StringComparer.Ordinal);

    private static string Text(PolicyModel model) =>
        $"{string.Join("; ", model.Servers)} after {string.Join(", ", model.Done)}";
}
