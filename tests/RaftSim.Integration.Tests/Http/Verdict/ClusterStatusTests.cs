using RaftSim.Autopilot;
using RaftSim.Http.Verdict;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Verdict;

/// <summary>Tests the verdict that <c>raftsim status</c> and the web UI show.</summary>
[Deterministic]
public sealed class ClusterStatusTests
{
    [Theory]
    [InlineData("VVV", "None", "Healthy: 3 servers, 3 voters")]
    [InlineData("V", "NoRedundancy", "add servers until three vote")]
    [InlineData("VVN", "Soon", "Healthy: 3 servers, 2 voters, but no voter may fail")]
    [InlineData("VVv", "Soon", "Start or reconnect s3.")]
    [InlineData("VVVVv", "Later", "Degraded: 1 of 5 servers not healthy (1 failed)")]
    [InlineData("VVVn", "Later", "Start or reconnect s4.")]
    [InlineData("VVvv", "Now", "Start or reconnect s3, s4.")]
    [InlineData("VVVVVVVVVVVVVvvvvvvvvvvvv", "Soon", "Start or reconnect s14, s15, s16, s17 and 8 more.")]
    public void With_a_leader_the_urgency_follows_the_failure_tolerance(string servers, string urgency, string text) =>
        AssertVerdict(FactsOf(servers), urgency, text);

    [Fact]
    public void A_server_that_cannot_apply_is_named_with_its_index()
    {
        ApplyStall stall = new(new(57), Duration.Seconds(16), ApplyStallCause.Apply);

        AssertVerdict(
            WithUnhealthy("s2", health => health with { ApplyStall = stall.Text }),
            "Now",
            "Degraded: 1 of 5 servers not healthy (1 cannot-apply) s2 cannot apply: Apply has not returned from the command at "
                + $"index 57 for 16s {DataRemedies.ForApplyStall}");
    }

    [Theory]
    [InlineData("VVV", 2, "Wait", "An election may be in progress")]
    [InlineData("VVV", 5, "Now", "If this lasts, start the stopped voters")]
    [InlineData("Vvv", 2, "Now", "s1 reaches 1 of 3 voters, and an election needs 2")]
    [InlineData("Vvvvv", 60, "Now", "has removed it: s2, s3, s4, s5.")]
    public void Without_a_leader_only_a_short_election_is_not_urgent(string servers, int seconds, string urgency, string text)
    {
        ClusterFacts facts = WithoutLeader(FactsOf(servers)) with { LeaderlessFor = Duration.Seconds(seconds) };
        AssertVerdict(facts, urgency, text);
        Assert.Equal(urgency is "Now", TextOf(facts).Contains("help lost-quorum", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("VVV", "s2", "s2 is a voter. Without it the cluster survives no further failure.")]
    [InlineData("VVVVV", "s2", "s2 is a voter. Without it the cluster survives 1 more failure.")]
    [InlineData("VVVVv", "s2", "s2 is a voter. Without it the cluster survives no further failure.")]
    [InlineData("VVVV", "s2", "s2 is a voter. Without it the cluster survives 1 more failure, as before.")]
    [InlineData("VVv", "s3", "s3 is a voter. Without it the cluster survives no further failure, as before.")]
    [InlineData("VVVN", "s4", "s4 is not a voter: removing it does not change the failure tolerance.")]
    public void A_removal_is_described_by_the_failure_tolerance_that_it_leaves(string servers, string name, string cost)
    {
        ClusterStatus status = new(FactsOf(servers));
        Assert.Equal(cost, MembershipCosts.OfRemoval(status, status.Peers.Single(server => server.Name == name)).First());
    }

    [Theory]
    [InlineData("V", "s1", "s1 is the only voter: it cannot be removed.")]
    [InlineData("VVv", "s1", "s1 cannot be removed now: too few of the other voters run.")]
    [InlineData("VVVvv", "s2", "s2 cannot be removed now: too few of the other voters run.")]
    public void A_removal_that_the_leader_refuses_has_an_obstacle_and_no_consequences(string servers, string name, string text)
    {
        ClusterStatus status = new(FactsOf(servers));
        StatusServer removed = status.Peers.Single(server => server.Name == name);
        Assert.StartsWith(text, MembershipCosts.ObstacleToRemoval(status, removed), StringComparison.Ordinal);
        Assert.Empty(MembershipCosts.OfRemoval(status, removed));
    }

    [Theory]
    [InlineData("VVV", "s2", "", "Writes pause briefly while s2 takes over from s1.")]
    [InlineData("VVV", "s1", "s1 is the leader already.", null)]
    [InlineData("VvV", "s2", "s2 cannot take over: it does not respond.", null)]
    [InlineData("VNV", "s2", "s2 cannot take over: it has no vote.", null)]
    public void A_transfer_has_either_an_obstacle_or_a_consequence(string servers, string name, string obstacle, string? cost)
    {
        ClusterStatus status = new(FactsOf(servers));
        StatusServer target = status.Peers.Single(server => server.Name == name);
        Assert.Equal(obstacle, MembershipCosts.ObstacleToTransfer(status, target));
        Assert.Equal(cost, MembershipCosts.OfTransfer(status, target).SingleOrDefault());
    }

    [Fact]
    public void A_removal_that_leaves_unhealthy_voters_may_stop_the_cluster()
    {
        ClusterStatus status =
            new(With(FactsOf("VVV"), "s3", static one => one with { Health = one.Health! with { IsHealthy = false } }));
        Assert.Equal(
            "s2 is a voter. Without it too few healthy voters are left, and the cluster may stop.",
            MembershipCosts.OfRemoval(status, status.Peers.Single(static server => server.Name is "s2")).First());
    }

    [Theory]
    [InlineData("VV", "If it becomes one of 3 voters, the cluster survives 1 more failure.")]
    [InlineData("VVV", "If it becomes one of 4 voters, the cluster survives 1 more failure, as before.")]
    [InlineData("VVv", "If it becomes one of 4 voters, the cluster survives no further failure, as before.")]
    public void A_join_promises_no_voter(string servers, string cost) =>
        Assert.Equal(cost, MembershipCosts.OfJoin(new(FactsOf(servers))).Last());

    [Fact]
    public void A_leader_without_a_report_gives_no_verdict() => AssertVerdict(
        WithoutLeader(FactsOf("VVV")) with { Leader = "s1:1", IsLeaderNew = true }, "Wait", "Unknown: the leader is new");

    [Fact]
    public void A_server_without_a_configuration_may_lack_its_volume() => AssertVerdict(
        new() { QueriedServer = "s1", HasEmptyConfiguration = true }, "NoCluster",
        "s1 is not part of a cluster If this server had data, as on a volume that is not mounted");

    [Fact]
    public void A_server_outside_its_configuration_refers_to_another() => AssertVerdict(
        With(WithoutLeader(FactsOf("VVVN")), "s1", static server => server with { IsPeer = false }),
        "AskAnother", "let this one join");

    [Fact]
    public void A_removed_server_knows_nothing_of_the_others()
    {
        ClusterFacts facts = WithoutLeader(FactsOf("Vvv")) with { Reasons = [ReasonOf(MembershipReasonKind.Removed)] };
        AssertVerdict(facts, "AskAnother", "s1 was removed from its cluster Why How.");
        Assert.Equal(["unknown", "unknown"], new ClusterStatus(facts).Peers.Select(static server => server.Health.ToWord()));
    }

    [Fact]
    public void Roles_and_health_keep_the_words_that_scripts_read()
    {
        Assert.Equal(
            "unknown leader voter non-voter replica none",
            string.Join(' ', Enum.GetValues<StatusRole>().Select(StatusWords.ToWord)));
        Assert.Equal(
            "unknown alive healthy failed left unreachable no-contact lagging diverged awaits-skip cannot-apply unchecked "
            + "unhealthy joining refused removed",
            string.Join(' ', Enum.GetValues<StatusHealth>().Select(StatusWords.ToWord)));
    }

    [Theory]
    [InlineData("Copy", "Now", "s1 has a running copy, and their writes may differ Why How.")]
    [InlineData("Refused", "Now", "refuses it Why How.")]
    [InlineData("Split", "Now", "the cluster has split, and the writes of its sides may differ Why How.")]
    [InlineData("Stranger", "Later", "Healthy: 3 servers, 3 voters Why How.")]
    public void A_reason_outweighs_the_health_of_the_servers(string kind, string urgency, string text) =>
        AssertVerdict(FactsOf("VVV") with { Reasons = [ReasonOf(Enum.Parse<MembershipReasonKind>(kind))] }, urgency, text);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_pending_skip_is_urgent_and_comes_before_any_stop(bool hasLeader)
    {
        ClusterFacts facts = FactsOf("VVV") with { PendingSkip = new([new("s2")], "Why", "How.") };
        facts = hasLeader ? facts : WithoutLeader(facts) with { LeaderlessFor = Duration.Zero };
        AssertVerdict(facts, "Now", "Why How.");
        Assert.Equal(["How."], StatusAdvice.PrecautionsFor(new(facts)));
    }

    [Fact]
    public void A_divergence_is_urgent_and_comes_before_any_stop()
    {
        ClusterFacts facts = WithUnhealthy("s5", static health => health with { Divergence = "its state differs" });
        AssertVerdict(facts, "Now", "s5 has diverged: its state differs");
        Assert.Equal([DataRemedies.ForDivergence], StatusAdvice.PrecautionsFor(new(facts)));
    }

    [Theory]
    [InlineData(130, 1_000, "LastContactThreshold 100ms is too short for s5.")]
    [InlineData(900, 1_000, "Check the process, network and disk of s5.")]
    [InlineData(10, 1_000, "Check the process, network and disk of s5.")]
    [InlineData(10, 100, "Let s5 catch up. If that does not happen, check the network and disk, or raise MaxTrailingLogs")]
    public void A_server_that_runs_gets_one_step_for_its_cause(int contact, ulong index, string step)
    {
        ClusterFacts facts =
            WithUnhealthy("s5", health => health with { LastContact = Duration.Milliseconds(contact), LastIndex = index });
        Assert.StartsWith(step, Assert.Single(StatusAdvice.For(new(facts))), StringComparison.Ordinal);
    }

    [Fact]
    public void A_note_or_a_blocked_autopilot_needs_attention()
    {
        AssertVerdict(FactsOf("VVV") with { Notes = ["a note"] }, "Later", "Healthy");
        AssertVerdict(FactsOf("VVV") with { Problem = "reconciliation is off" }, "Later", "Healthy");
    }

    // The servers after the bar run the new version. Each has a letter for its zone, or a dash.
    [Theory]
    [InlineData("AwaitNewVoters", "VVV|N", "----", "start more servers that may vote with that version, or upgrade s1, s2, s3.")]
    [InlineData("AwaitNewVoters", "VVV|RRR", "------", "start more servers that may vote")]
    [InlineData("AwaitNewVoters", "VVV|NNN", "------", "Wait until the servers of version 2.0.0 have been healthy")]
    [InlineData("AwaitNewVoters", "VVV|NNN", "abcaab", "start 1 server in zone c with that version, or upgrade s3.")]
    [InlineData("AwaitNewVoters", "VVV|NNn", "abcabc", "start 1 server in zone c with that version")]
    [InlineData("AwaitNewServers", "NNNR|VVVN", "abcaabca", "start 1 read replica with that version, or upgrade or remove s4.")]
    [InlineData("AwaitNewServers", "NNNN|VVVN", "abccabca", "start 1 server in zone c with that version")]
    [InlineData("AwaitNewServers", "NNNNN|VVV", "--------", "start 2 servers with that version")]
    [InlineData("AwaitServerRemoval", "NNR|VVVR", "-------", "safe to stop, and remove it: s1, s2, s3.")]
    public void A_migration_that_waits_has_a_step(string phase, string servers, string zones, string step) =>
        AssertVerdict(MigrationOf(Enum.Parse<UpgradeStatus>(phase), servers, zones), "Later", step);

    [Fact]
    public void A_migration_that_continues_by_itself_has_no_step() =>
        Assert.Empty(StatusAdvice.For(new(MigrationOf(UpgradeStatus.Promoting, "VVV|NNN", "------"))));

    [Fact]
    public void The_older_servers_of_a_rollback_are_not_to_be_removed() => Assert.Empty(StatusAdvice.For(
        new(MigrationOf(UpgradeStatus.AwaitServerRemoval, "N|VVV", "----") with { Notes = [AutopilotNotes.RollbackCommand] })));

    [Fact]
    public void No_old_server_is_to_be_removed_during_a_divergence()
    {
        ClusterFacts facts = With(
            MigrationOf(UpgradeStatus.AwaitServerRemoval, "NNN|VVV", "------"), "s6",
            static server => server with { Health = server.Health! with { IsHealthy = false, Divergence = "it differs" } });
        Assert.Equal([DataRemedies.ForDivergence], StatusAdvice.For(new(facts)));
    }

    private static void AssertVerdict(ClusterFacts facts, string urgency, string text)
    {
        Assert.Contains(text, TextOf(facts), StringComparison.Ordinal);
        Assert.Equal(urgency, StatusAdvice.UrgencyOf(new(facts)).ToString());
    }

    private static string TextOf(ClusterFacts facts)
    {
        ClusterStatus status = new(facts);
        return string.Join(' ', status.Reasons.Prepend(status.Summary).Concat(StatusAdvice.For(status)));
    }

    private static MembershipReason ReasonOf(MembershipReasonKind kind) => new(kind, new("other:1"), "Why", "How.");

    // Servers s1, s2, …: v votes, n does not, and r is a read replica. A small letter has failed. The first voter leads.
    private static ClusterFacts FactsOf(string servers)
    {
        int leader = servers.IndexOf('V', StringComparison.Ordinal);
        return new()
        {
            QueriedServer = "s1",
            Leader = $"s{leader + 1}:1",
            Settings = new() { LastContactThreshold = Duration.Milliseconds(100), EnableRedundancyZones = true },
            Servers = [.. servers.Select(ServerOf)],
        };

        ServerFacts ServerOf(char kind, int i)
        {
            string status = char.IsUpper(kind) ? "alive" : "failed";
            return new(new($"s{i + 1}", $"s{i + 1}.global", $"s{i + 1}:1"))
            {
                IsQueried = i == 0,
                IsPeer = true,
                IsVoter = kind is 'V' or 'v',
                IsReadReplica = kind is 'R',
                MemberStatus = status,
                Health = new(char.IsUpper(kind), status)
                {
                    IsLeader = i == leader, LastContact = Duration.Zero, LastTerm = 2, LastIndex = 1_000,
                },
            };
        }
    }

    private static ClusterFacts MigrationOf(UpgradeStatus phase, string servers, string zones)
    {
        int old = servers.IndexOf('|', StringComparison.Ordinal);
        ClusterFacts facts = FactsOf(servers.Remove(old, 1));
        ServerFacts[] all = [.. facts.Servers.Zip(zones, static (one, zone) => one with { Zone = zone is '-' ? "" : $"{zone}" })];
        return facts with
        {
            Servers = all,
            Upgrade = new() { Status = phase, TargetVersion = "2.0.0", Other = SideOf(all[..old]), Target = SideOf(all[old..]) },
        };

        static UpgradeSide SideOf(ServerFacts[] side) => new(
            IdsOf(side.Where(static one => one.IsVoter is true)),
            IdsOf(side.Where(static one => one is { IsVoter: false, IsReadReplica: false })),
            IdsOf(side.Where(static one => one.IsReadReplica)));

        static ServerId[] IdsOf(IEnumerable<ServerFacts> some) => [.. some.Select(static one => new ServerId(one.Label.Id))];
    }

    private static ClusterFacts WithoutLeader(ClusterFacts facts) =>
        facts with { Leader = "", Servers = [.. facts.Servers.Select(static server => server with { Health = null })] };

    private static ClusterFacts WithUnhealthy(string id, Func<ReportedHealth, ReportedHealth> change) =>
        With(FactsOf("VVVVV"), id, server => server with { Health = change(server.Health! with { IsHealthy = false }) });

    private static ClusterFacts With(ClusterFacts facts, string id, Func<ServerFacts, ServerFacts> change) =>
        facts with { Servers = [.. facts.Servers.Select(server => server.Label.Id == id ? change(server) : server)] };
}
