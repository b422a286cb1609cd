using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Compares what the autopilot of server 0 reports with docs/AUTOPILOT.md, word for word and exactly at its limits. Its rounds
/// are short, so that a meeting has many.
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Checkups(MeetingPlace place)
{
    private const int Leader = 0;
    private const int Visitor = 3;
    private const string Fine = "alive, in contact and up to date";

    private static readonly int[] _members = [0, 1, 2];
    private static readonly Duration _soon = MeetingPlace.Soon;
    private static readonly Duration _look = Duration.Milliseconds(40);
    private static readonly Duration _round = Duration.Milliseconds(400);

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All checkups, each with a description for messages.</summary>
    public static (string Name, Action<Checkups> Run)[] All =>
    [
        ("a member reports stats at the limits of health", static all => all.JudgeStats()),
        ("autopilot has more events than it keeps", static all => all.FillHistory()),
        ("autopilot explains a promotion and a removal", static all => all.Foresee()),
        ("a demotion would cost the majority, and a member without a zone fails", static all => all.HoldBack()),
        ("autopilot has a round of actions before its first state", static all => all.PlanEarly()),
        ("members run unusual versions", static all => all.CompareVersions()),
    ];

    private string Name => $"s{_follower}.global";

    private void JudgeStats()
    {
        Lead(static options => options);
        AutopilotConfig config = AutopilotConfig.Default with { MaxTrailingLogs = 1 };
        place.Configure(config);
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
        foreach ((Func<ServerStats, ServerStats> change, string reason) in reports)
        {
            place.AlterStats(_follower, reply => reply with { Stats = change(reply.Stats) });
            _world.RunFor(_soon);
            ServerExplanation said = Of(_follower);
            string why = said.HealthReason;
            string[] events = reason is Fine
                ? [$"{Name} is healthy", "the cluster is healthy: failure tolerance 1"]
                : [$"{Name} is unhealthy: {why}", $"the cluster is unhealthy: failure tolerance 0, unhealthy: {Name}"];
            IEnumerable<string> last = place.Explain(Leader).Events.TakeLast(2).Select(static one => one.Text);
            place.Require(said.Health.Healthy == (reason is Fine) && why.StartsWith(reason, StringComparison.Ordinal)
                && last.SequenceEqual(events, StringComparer.Ordinal),
                $"instead of \"{reason}\", the explanation has {said} and {string.Join("; ", last)}");
        }
    }

    // The name has letters of two code units, and is too long for some texts or for all.
    private void FillHistory()
    {
        string name = new string('x', (int)place.Random.Below(2)) + string.Concat(Enumerable.Repeat("\U0001F600", 490));
        Lead(static options => options);
        _world.Network.Alter = (from, sent) => (from == _follower ? sent.Message.Body : null) switch
        {
            Announcement said => sent with { Message = ServerMessage.Of(said with { Name = name }) },
            StatsReply reply when reply.Round % 2 == 0 =>
                sent with { Message = ServerMessage.Of(reply with { Stats = default }) },
            _ => sent,
        };
        _world.RunFor(_look * (Limits.AutopilotEventsMax * 2 / 3));
        IReadOnlyList<PastAutopilotEvent> kept = place.Explain(Leader).Events;
        string[] raised = [.. place.TextsOf(Leader, ServerEventKind.HealthChanged).TakeLast(Limits.AutopilotEventsMax)];
        place.Require(kept.Count == Limits.AutopilotEventsMax, $"autopilot keeps {kept.Count} events");
        foreach ((string text, string whole) in kept.Select(static one => one.Text).Zip(raised))
        {
            bool isCut = text is [.., not (>= '\uD800' and <= '\uDBFF'), '…']
                && whole.StartsWith(text[..^1], StringComparison.Ordinal)
                && text.Length is Limits.AutopilotEventCharsMax or (Limits.AutopilotEventCharsMax - 1);
            place.Require(whole.Length > Limits.AutopilotEventCharsMax ? isCut : text.Equals(whole, StringComparison.Ordinal),
                $"autopilot keeps the event \"{whole}\" as \"{text}\"");
        }
    }

    private void Foresee()
    {
        Lead(static options => options);
        AutopilotConfig config = AutopilotConfig.Default with { ServerStabilizationTime = Duration.Seconds(2), MinQuorum = 4 };
        place.Configure(config);
        _world.Kill(_follower);
        _world.RunFor(config.ServerStabilizationTime);
        place.AlterStats(Visitor, static reply => reply with { Stats = default });
        place.Start(Visitor, [Visitor], options => options with { Join = [_world.AddressOf(Leader)] });
        _world.RunFor(_soon * 2);
        RequireOutlook(Visitor, "will be promoted once it is healthy");
        RequireOutlook(_follower, "nothing to do");
        _world.Network.Alter = null;
        _world.RunFor(Duration.Milliseconds(1_500));
        RequireOutlook(Visitor, "will be promoted: healthy for 1s of the required 2s");
        _world.RunFor(place.FailureTimeout - config.ServerStabilizationTime);
        RequireOutlook(Visitor, "nothing to do");
        string kept = $"kept {Name}: removing it would leave 3 voters, fewer than MinQuorum 4";
        RequireOutlook(_follower, kept);
        EventCode refusal = new(EventAction.RemoveFailed, EventPhase.Refused, ReasonCode.MinQuorum);
        place.Require(place.CountReports(Leader, refusal, kept) == 1, "the refusal is not reported once");
        place.Configure(config with { CleanupDeadServers = false });
        RequireOutlook(_follower, $"kept {Name}: dead server cleanup is off");

        // The settings change early in a round, so that the outlook is asked for before the next one.
        _world.RunFor(UntilNextRound() + _look);
        place.Configure(config with { MinQuorum = 3 });
        RequireOutlook(_follower, $"will remove failed server {Name} in the next round: it is marked as failed");
        place.Forbid(() => !place.IsConfigured(_follower, Leader), UntilNextRound() - _look, "the round comes before its time");
        place.AwaitReport(Leader, new(EventAction.RemoveFailed, EventPhase.Done, ReasonCode.Silent),
            $"removed failed server {Name}", _look * 2);
    }

    private void HoldBack()
    {
        int other = 3 - _follower;
        string why = "only 1 of the 2 remaining voters would be healthy, which is not a majority";
        Lead(static options => options with { Meta = Tag(ServerTraits.ZoneTag, "a") });
        place.AlterStats(other, static reply => reply with { Stats = default });
        _world.RunFor(_soon);
        place.Start(_follower, _members, static options => options with { Meta = Tag(ServerTraits.NonVoterTag, "1") });
        _world.RunFor(_round * 3);
        why = $"demote {Name}: {why}";
        RequireOutlook(_follower, $"will not {why}");
        EventCode dropped = new(EventAction.Demote, EventPhase.Dropped, ReasonCode.NoMajority);
        place.Require(place.CountReports(Leader, dropped, $"did not {why}") == 1, "the dropped demotion is not reported once");

        // Only the last server of a zone is spared.
        place.Start(_follower, _members, static options => options with { Meta = Tag(ServerTraits.ZoneTag, "b") });
        _world.RunFor(_soon);
        _world.Network.Alter = null;
        place.Configure(AutopilotConfig.Default with { EnableRedundancyZones = true });
        _world.Kill(other);
        place.Await(() => !place.IsConfigured(other, Leader), place.FailureTimeout + (_round * 2), "a dead server is spared");
    }

    // The first state waits for the stats of a silent member.
    private void PlanEarly()
    {
        const string Problem = "cannot reconcile: the autopilot state has no leader yet";
        _world.Network.Rule = (from, _, sent) =>
            from == _follower && sent.Message.Kind == ServerMessageKind.StatsReply ? Verdict.Drop : Verdict.Keep;
        Lead(static options => options with { AutopilotStateInterval = Duration.Seconds(6) });
        place.Require(place.Explain(Leader) is { Problem: Problem, Servers: [] }, "autopilot explains a state that it lacks");
        _world.RunFor(Duration.Seconds(3));
        place.Require(place.CountReports(Leader, new(EventAction.PlanRound, EventPhase.Refused), Problem) == 1,
            "rounds that cannot be planned are not reported once");
        place.Require(place.Explain(Leader) is { Problem: "", Servers.Count: 3 }, "autopilot has no state");
    }

    // Source: semver.org, 2.0.0, points 10 and 11. The versions of a row are equal, and newer than those of the rows before.
    private void CompareVersions()
    {
        string[][] versions =
        [
            ["unknown", "9.0.0-", "9.0.0-a..b", "9.x", "9.0.0.0.0.0.0.0.0"], ["1.0.0-2"], ["1.0.0-10"], ["1.0.0-alpha"],
            ["1.0.0-alpha.1"], ["1.0.0-alpha.beta"], ["1.0.0-beta.2", "1.0.0-beta.2+ent"], ["1.0.0-beta.11"], ["1.0.0-rc.1"],
            ["1", "v1.0", "1.0.0+a-b"], ["1.0.0.0.0.0.0.1"], ["1.9"], ["1.10.0"],
        ];
        Lead(static options => options with { Version = "none", ReconciliationEnabled = false });
        place.Require(place.Explain(Leader).Problem is "reconciliation is off", "autopilot does not report that it is off");
        for (int row = 1; row < versions.Length; row++)
        {
            string newer = versions[row][0];
            foreach (string other in versions[row - 1].Concat(versions[row].Skip(1)))
            {
                place.Start(_follower, _members, options => options with { Version = newer });
                place.Start(3 - _follower, _members, options => options with { Version = other });
                UpgradeInfo? upgrade = AwaitUpgrade();
                place.Require(upgrade?.Target.Voters.Contains(_world.Status(_follower).Self) == true
                    && upgrade.Target.Voters.Count == (versions[row].Contains(other, StringComparer.Ordinal) ? 2 : 1),
                    $"of {newer} and {other}, {upgrade?.Target.Voters.Count} servers have the newest, {upgrade?.TargetVersion}");
            }
        }

        place.Configure(AutopilotConfig.Default with { EnableCustomUpgrades = true });
        foreach ((string tag, bool counts) in ((string, bool)[])[("7", true), ("7.1.2.3", false), ("7.1.2", true), ("v7", false)])
        {
            place.Start(_follower, _members, options => options with { Meta = Tag(ServerTraits.VersionTag, tag) });
            string? target = AwaitUpgrade()?.TargetVersion;
            place.Require(tag.Equals(target, StringComparison.Ordinal) == counts, $"with the tag {tag}, the newest is {target}");
        }
    }

    private static SortedDictionary<string, string> Tag(string key, string value) =>
        new(StringComparer.Ordinal) { [key] = value };

    private UpgradeInfo? AwaitUpgrade()
    {
        _world.RunFor(_soon);
        return place.Ask<AutopilotHealthReply>(Leader, new GetAutopilotHealthRequest()).State?.Upgrade;
    }

    // Lets the leader begin a term with short rounds, and any other settings.
    private void Lead(Func<ServerOptions, ServerOptions> change)
    {
        place.Transfer(Leader, _follower);
        place.Start(Leader, _members, options =>
            change(options with { AutopilotStateInterval = _look, AutopilotReconcileInterval = _round }));
        _world.RunFor(_soon);
        place.Transfer(_follower, Leader);
    }

    private ServerExplanation Of(int server)
    {
        ServerExplanation? said = place.Explain(Leader).Servers.FirstOrDefault(one => one.Address == _world.AddressOf(server));
        place.Require(said is not null, $"the explanation lacks server {server}");
        return said!;
    }

    private void RequireOutlook(int server, string outlook)
    {
        string said = Of(server).Outlook;
        place.Require(said.Equals(outlook, StringComparison.Ordinal), $"the outlook is \"{said}\", not \"{outlook}\"");
    }

    private Duration UntilNextRound()
    {
        AutopilotExplanation said = place.Explain(Leader);
        return said.NextRound - said.Time;
    }
}
