using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Compares what the autopilot of server 0 reports with docs/reference/AUTOPILOT.md, word for word and exactly at its limits. Its
/// rounds are short, so that a script has many.
/// </summary>
public sealed class AutopilotScriptTests : FormedClusterTests
{
    private const int Joiner = 3;
    private const string Fine = "alive, in contact and up to date";

    private static readonly Duration _stateInterval = Duration.Milliseconds(40);
    private static readonly Duration _round = Duration.Milliseconds(400);

    private string Name => $"s{Follower}.global";

    // Each limit applies exactly, and is named.
    [Theory]
    [Seeds]
    public void A_member_reports_stats_at_the_limits_of_health(ulong seed)
    {
        Form(seed);
        Lead(static options => options);
        AutopilotConfig config = AutopilotConfig.Default with { MaxTrailingLogs = 1 };
        Cluster.Configure(config);
        Duration limit = config.LastContactThreshold;
        (Func<ServerStats, ServerStats> Change, string Reason)[] reports =
        [
            (stats => stats with { LastContact = limit + Duration.Milliseconds(1) }, "last contact 201ms ago, more than"),
            (stats => stats with { LastContact = limit }, Fine),
            (static stats => stats with { LastContact = new(-1) }, "never contacted"),
            (static stats => stats with { LastContact = Duration.Zero }, Fine),
            (static stats => stats with { LastIndex = new(stats.LastIndex.Value - 2) }, "2 entries behind, more than"),
            (static stats => stats with { LastIndex = new(stats.LastIndex.Value - 1) }, Fine),
            (static stats => stats with { LastTerm = new(1) }, "its last log term is 1, but"),
            (static stats => stats with { LastIndex = stats.LastIndex + 5 }, Fine),
            (static _ => default, "it has not reported yet"),
        ];
        foreach ((Func<ServerStats, ServerStats> change, string reason) in NonEmpty(reports))
        {
            Cluster.AlterStats(Follower, reply => reply with { Stats = change(reply.Stats) });
            World.RunFor(Soon);
            ServerExplanation said = Of(Follower);
            string why = said.HealthReason;
            string[] events = reason is Fine
                ? [$"{Name} is healthy", "the cluster is healthy: failure tolerance 1"]
                : [$"{Name} is unhealthy: {why}", $"the cluster is unhealthy: failure tolerance 0, unhealthy: {Name}"];
            IEnumerable<string> last = Cluster.Explain(Leader).Events.TakeLast(2).Select(static one => one.Text);
            Assert.True(said.Health.Healthy == (reason is Fine) && why.StartsWith(reason, StringComparison.Ordinal)
                && last.SequenceEqual(events, StringComparer.Ordinal),
                $"instead of \"{reason}\", the explanation has {said} and {string.Join("; ", last)}");
        }
    }

    // The number and length of events are limited. The server's name has surrogate pairs, and is too long for some texts or for
    // all.
    [Theory]
    [Seeds]
    public void Autopilot_has_more_events_than_it_keeps(ulong seed)
    {
        Form(seed);
        string name = new string('x', (int)Cluster.Random.Below(2)) + string.Concat(Enumerable.Repeat("\U0001F600", 490));
        Lead(static options => options);
        World.Network.Rewrite = (from, sent) => (from == Follower ? sent.Message.Body : null) switch
        {
            Announcement said => sent with { Message = ServerMessage.Of(said with { Name = name }) },
            StatsReply reply when reply.Round % 2 == 0 =>
                sent with { Message = ServerMessage.Of(reply with { Stats = default }) },
            _ => sent,
        };
        World.RunFor(_stateInterval * (Limits.AutopilotEventsMax * 2 / 3));
        IReadOnlyList<PastAutopilotEvent> kept = Cluster.Explain(Leader).Events;
        string[] raised = [.. Cluster.TextsOf(Leader, ServerEventKind.HealthChanged).TakeLast(Limits.AutopilotEventsMax)];
        Assert.True(kept.Count == Limits.AutopilotEventsMax, $"autopilot keeps {kept.Count} events");
        foreach ((string text, string whole) in NonEmpty(kept.Select(static one => one.Text).Zip(raised)))
        {
            bool isCut = text is [.., not (>= '\uD800' and <= '\uDBFF'), '…']
                && whole.StartsWith(text[..^1], StringComparison.Ordinal)
                && text.Length is Limits.AutopilotEventCharsMax or (Limits.AutopilotEventCharsMax - 1);
            Assert.True(whole.Length > Limits.AutopilotEventCharsMax ? isCut : text.Equals(whole, StringComparison.Ordinal),
                $"autopilot keeps the event \"{whole}\" as \"{text}\"");
        }
    }

    [Theory]
    [Seeds]
    public void Autopilot_explains_a_promotion_and_a_removal(ulong seed)
    {
        Form(seed);
        Lead(static options => options);
        AutopilotConfig config = AutopilotConfig.Default with { ServerStabilizationTime = Duration.Seconds(2), MinQuorum = 4 };
        Cluster.Configure(config);
        World.Kill(Follower);
        World.RunFor(config.ServerStabilizationTime);
        Cluster.AlterStats(Joiner, static reply => reply with { Stats = default });
        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Leader)] });
        World.RunFor(Soon * 2);
        RequireOutlook(Joiner, "will be promoted once it is healthy");
        RequireOutlook(Follower, "nothing to do");
        World.Network.Rewrite = null;
        World.RunFor(Duration.Milliseconds(1_500));
        RequireOutlook(Joiner, "will be promoted: healthy for 1s of the required 2s");
        World.RunFor(Cluster.FailureTimeout - config.ServerStabilizationTime);
        RequireOutlook(Joiner, "nothing to do");
        string kept = $"kept {Name}: removing it would leave 3 voters, fewer than MinQuorum 4";
        RequireOutlook(Follower, kept);
        EventCode refusal = new(EventAction.RemoveFailed, EventPhase.Refused, ReasonCode.MinQuorum);
        Assert.True(Cluster.CountReports(Leader, refusal, kept) == 1, "the refusal is not reported once");
        Cluster.Configure(config with { CleanupDeadServers = false });
        RequireOutlook(Follower, $"kept {Name}: dead server cleanup is off");

        // The settings change early in a round, so that the outlook is asked for before the next one.
        World.RunFor(UntilNextRound() + _stateInterval);
        Cluster.Configure(config with { MinQuorum = 3 });
        RequireOutlook(Follower, $"will remove failed server {Name} in the next round: it is marked as failed");
        Cluster.Forbid(
            () => !Cluster.IsConfigured(Follower, Leader), UntilNextRound() - _stateInterval, "the round comes before its time");
        Cluster.AwaitReport(Leader, new(EventAction.RemoveFailed, EventPhase.Done, ReasonCode.Silent),
            $"removed failed server {Name}", _stateInterval * 2);
    }

    // The demotion is dropped, and the dead server is removed.
    [Theory]
    [Seeds]
    public void A_demotion_would_cost_the_majority_and_a_member_without_a_zone_fails(ulong seed)
    {
        Form(seed);
        int other = 3 - Follower;
        string why = "only 1 of the 2 remaining voters would be healthy, which is not a majority";
        Lead(static options => options with { Meta = Tag(ServerTraits.ZoneTag, "a") });
        Cluster.AlterStats(other, static reply => reply with { Stats = default });
        World.RunFor(Soon);
        Cluster.Start(Follower, Members, static options => options with { Meta = Tag(ServerTraits.NonVoterTag, "1") });
        World.RunFor(_round * 3);
        why = $"demote {Name}: {why}";
        RequireOutlook(Follower, $"will not {why}");
        EventCode dropped = new(EventAction.Demote, EventPhase.Dropped, ReasonCode.NoMajority);
        Assert.True(Cluster.CountReports(Leader, dropped, $"did not {why}") == 1, "the dropped demotion is not reported once");

        // Only the last server of a zone is spared.
        Cluster.Start(Follower, Members, static options => options with { Meta = Tag(ServerTraits.ZoneTag, "b") });
        World.RunFor(Soon);
        World.Network.Rewrite = null;
        Cluster.Configure(AutopilotConfig.Default with { EnableRedundancyZones = true });
        World.Kill(other);
        Cluster.Await(
            () => !Cluster.IsConfigured(other, Leader), Cluster.FailureTimeout + (_round * 2), "a dead server is spared");
    }

    // Autopilot does nothing, and reports why. The first state waits for the stats of a silent member.
    [Theory]
    [Seeds]
    public void Autopilot_has_a_round_of_actions_before_its_first_state(ulong seed)
    {
        Form(seed);
        const string Problem = "cannot reconcile: the autopilot state has no leader yet";
        World.Network.Rule = (from, _, sent) =>
            from == Follower && sent.Message.Kind == ServerMessageKind.StatsReply ? Verdict.Drop : Verdict.Keep;
        Lead(static options => options with { AutopilotStateInterval = Duration.Seconds(6) });
        Assert.True(Cluster.Explain(Leader) is { Problem: Problem, Servers: [] }, "autopilot explains a state that it lacks");
        World.RunFor(Duration.Seconds(3));
        Assert.True(Cluster.CountReports(Leader, new(EventAction.PlanRound, EventPhase.Refused), Problem) == 1,
            "rounds that cannot be planned are not reported once");
        Assert.True(Cluster.Explain(Leader) is { Problem: "", Servers.Count: 3 }, "autopilot has no state");
    }

    // Versions have their standard order. Source: semver.org, 2.0.0, points 10 and 11. The versions of a row are equal,
    // and newer than those of the rows before.
    [Theory]
    [Seeds]
    public void Members_run_unusual_versions(ulong seed)
    {
        Form(seed);
        string[][] versions =
        [
            ["unknown", "9.0.0-", "9.0.0-a..b", "9.x", "9.0.0.0.0.0.0.0.0"], ["1.0.0-2"], ["1.0.0-10"], ["1.0.0-alpha"],
            ["1.0.0-alpha.1"], ["1.0.0-alpha.beta"], ["1.0.0-beta.2", "1.0.0-beta.2+ent"], ["1.0.0-beta.11"], ["1.0.0-rc.1"],
            ["1", "v1.0", "1.0.0+a-b"], ["1.0.0.0.0.0.0.1"], ["1.9"], ["1.10.0"],
        ];
        Lead(static options => options with { Version = "none", ReconciliationEnabled = false });
        Assert.True(Cluster.Explain(Leader).Problem is "reconciliation is off", "autopilot does not report that it is off");
        for (int row = 1; row < versions.Length; row++)
        {
            string newer = versions[row][0];
            foreach (string other in versions[row - 1].Concat(versions[row].Skip(1)))
            {
                Cluster.Start(Follower, Members, options => options with { Version = newer });
                Cluster.Start(3 - Follower, Members, options => options with { Version = other });
                UpgradeInfo? upgrade = AwaitUpgrade();
                Assert.True(upgrade?.Target.Voters.Contains(World.Status(Follower).Self) == true
                    && upgrade.Target.Voters.Count == (versions[row].Contains(other, StringComparer.Ordinal) ? 2 : 1),
                    $"of {newer} and {other}, {upgrade?.Target.Voters.Count} servers have the newest, {upgrade?.TargetVersion}");
            }
        }

        Cluster.Configure(AutopilotConfig.Default with { EnableCustomUpgrades = true });
        foreach ((string tag, bool counts) in ((string, bool)[])[("7", true), ("7.1.2.3", false), ("7.1.2", true), ("v7", false)])
        {
            Cluster.Start(Follower, Members, options => options with { Meta = Tag(ServerTraits.VersionTag, tag) });
            string? target = AwaitUpgrade()?.TargetVersion;
            Assert.True(tag.Equals(target, StringComparison.Ordinal) == counts, $"with the tag {tag}, the newest is {target}");
        }
    }

    private static SortedDictionary<string, string> Tag(string key, string value) =>
        new(StringComparer.Ordinal) { [key] = value };

    private UpgradeInfo? AwaitUpgrade()
    {
        World.RunFor(Soon);
        return Cluster.Ask<AutopilotHealthReply>(Leader, new GetAutopilotHealthRequest()).State?.Upgrade;
    }

    // Lets the leader begin a term with short rounds, and any other settings.
    private void Lead(Func<ServerOptions, ServerOptions> change)
    {
        Cluster.Transfer(Leader, Follower);
        Cluster.Start(Leader, Members, options =>
            change(options with { AutopilotStateInterval = _stateInterval, AutopilotReconcileInterval = _round }));
        World.RunFor(Soon);
        Cluster.Transfer(Follower, Leader);
    }

    private ServerExplanation Of(int server)
    {
        ServerExplanation? said = Cluster.Explain(Leader).Servers.FirstOrDefault(one => one.Address == World.AddressOf(server));
        Assert.True(said is not null, $"the explanation lacks server {server}");
        return said!;
    }

    private void RequireOutlook(int server, string outlook)
    {
        string said = Of(server).Outlook;
        Assert.True(said.Equals(outlook, StringComparison.Ordinal), $"the outlook is \"{said}\", not \"{outlook}\"");
    }

    private Duration UntilNextRound()
    {
        AutopilotExplanation said = Cluster.Explain(Leader);
        return said.NextRound - said.Time;
    }
}
