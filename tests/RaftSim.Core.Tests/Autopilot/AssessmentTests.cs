using FsCheck.Xunit;
using RaftSim.Autopilot;

namespace RaftSim.Core.Tests.Autopilot;

/// <summary>Tests autopilot's one call for a cluster that RaftSim does not run.</summary>
public sealed class AssessmentTests
{
    private static readonly ObservedServer[] _three = [new("a", true) { IsLeader = true }, new("b", true), new("c", true)];

    [Fact]
    public void Servers_of_which_only_the_names_are_known_are_healthy_and_stay()
    {
        AutopilotAssessment assessment = AutopilotEngine.Assess([.. _three, new("d", true), new("e", true)]);

        Assert.Equal((true, 2), (assessment.IsHealthy, assessment.FailureTolerance));
        Assert.Empty(assessment.Actions);
    }

    [Theory]
    [InlineData(0, "RemoveFailed d, RemoveFailed e")]
    [InlineData(4, "RemoveFailed d")]
    [InlineData(5, "")]
    public void Dead_servers_are_removed_down_to_MinQuorum(ulong minQuorum, string actions)
    {
        AutopilotAssessment assessment = AutopilotEngine.Assess(
            [new("e", false), new("d", false), .. _three], AutopilotConfig.Default with { MinQuorum = minQuorum });

        Assert.Equal(actions, ActionsOf(assessment));
        Assert.Equal(["d", "e"], assessment.Unhealthy.Keys);
        Assert.Equal(2, assessment.Actions.Count + assessment.Refusals.Count);
    }

    [Fact]
    public void Nothing_is_planned_without_a_quorum() => Assert.Empty(
        AutopilotEngine.Assess([.. _three[..2], new("c", false), new("d", false), new("e", false)]).Actions);

    [Fact]
    public void A_lagging_server_is_unhealthy_but_stays()
    {
        AutopilotAssessment assessment =
            AutopilotEngine.Assess([_three[0] with { LastIndex = 900 }, _three[1], _three[2] with { LastIndex = 600 }]);

        Assert.Equal("300 entries behind, more than MaxTrailingLogs 250", Assert.Single(assessment.Unhealthy).Value);
        Assert.Equal((0, ""), (assessment.FailureTolerance, ActionsOf(assessment)));
    }

    [Theory]
    [InlineData(9, false, "")]
    [InlineData(10, false, "Promote d")]
    [InlineData(10, true, "")]
    public void A_non_voter_is_promoted_after_the_stabilization_time(int seconds, bool isReadReplica, string actions)
    {
        ObservedServer added =
            new("d", true) { IsVoter = false, HealthyFor = Duration.Seconds(seconds), IsReadReplica = isReadReplica };

        Assert.Equal(actions, ActionsOf(AutopilotEngine.Assess([.. _three, added])));
    }

    [Fact]
    public void One_server_of_each_zone_votes()
    {
        ObservedServer[] servers =
            [.. _three.Select(static server => server with { Zone = server.Name }), new("d", true) { Zone = "c" }];

        AutopilotAssessment assessment =
            AutopilotEngine.Assess(servers, AutopilotConfig.Default with { EnableRedundancyZones = true });

        Assert.Equal("Demote d", ActionsOf(assessment));
    }

    [Fact]
    public void An_ambiguous_list_is_refused()
    {
        Assert.StartsWith("0 servers have IsLeader", ProblemOf(_three[1..]), StringComparison.Ordinal);
        Assert.StartsWith("Name \"b\": must not be", ProblemOf([.. _three, new("b", false)]), StringComparison.Ordinal);
        Assert.StartsWith(
            "the leader \"a\": must be alive", ProblemOf([_three[0] with { IsAlive = false }]), StringComparison.Ordinal);

        static string ProblemOf(ObservedServer[] servers) =>
            Assert.Throws<ArgumentException>(() => AutopilotEngine.Assess(servers)).Message;
    }

    [Fact]
    public void A_read_replica_keeps_its_vote_while_the_quorum_needs_it()
    {
        AutopilotAssessment assessment =
            AutopilotEngine.Assess([_three[0], _three[1] with { IsReadReplica = true }, new("c", false)]);

        Assert.Equal("RemoveFailed c", ActionsOf(assessment));
        Assert.StartsWith("did not demote b: only 1 of the 2", Assert.Single(assessment.Refusals), StringComparison.Ordinal);
    }

    [Fact]
    public void An_invalid_version_is_reported_and_starts_no_migration()
    {
        AutopilotAssessment assessment = AutopilotEngine.Assess([.. _three, new("d", true) { Version = "banana" }]);

        Assert.Empty(assessment.Actions);
        Assert.Contains("Version \"banana\" of d must be", Assert.Single(assessment.Refusals), StringComparison.Ordinal);
    }

    [Property(Replay = "1,7", QuietOnSuccess = true, MaxTest = 3_000)]
    public void Executing_the_actions_keeps_a_live_majority_and_ends(FsCheck.DoNotSize<ulong> seed)
    {
        Prng random = new(seed.Item);
        List<ObservedServer> servers = [.. Enumerable.Range(0, 2 + (int)random.Below(8)).Select(number => Draw(random, number))];
        AutopilotConfig config = AutopilotConfig.Default with
        {
            EnableRedundancyZones = random.Chance(1, 2),
            CleanupDeadServers = random.Chance(3, 4),
            MinQuorum = random.Below(4),
        };
        for (int round = 0; AutopilotEngine.Assess(servers, config).Actions is [_, ..] actions; round++)
        {
            Assert.True(round < 20, string.Join('\n', servers));
            foreach (AutopilotAction action in NonEmpty(actions))
            {
                servers = [.. servers.Select(server => After(action, server)).OfType<ObservedServer>()];
                List<ObservedServer> voters = servers.FindAll(static server => server.IsVoter);
                Assert.True(2 * voters.Count(static voter => voter.IsAlive) > voters.Count, $"{action}");
            }
        }
    }

    private static ObservedServer Draw(Prng random, int number) => new($"s{number}", number == 0 || random.Chance(3, 4))
    {
        IsLeader = number == 0,
        IsVoter = number == 0 || random.Chance(2, 3),
        IsReadReplica = random.Chance(1, 6),
        LastContact = Duration.Seconds(number > 0 && random.Chance(1, 8) ? 1 : 0),
        HealthyFor = Duration.Seconds((long)random.Below(40)),
        Version = $"{1 + random.Below(2)}.0.0",
        Zone = random.Chance(1, 6) ? "" : $"z{random.Below(3)}",
    };

    private static ObservedServer? After(AutopilotAction action, ObservedServer server) => action.Kind switch
    {
        AutopilotActionKind.TransferLeadership => server with { IsLeader = server.Name == action.Name },
        _ when server.Name != action.Name => server,
        AutopilotActionKind.Promote => server with { IsVoter = true },
        AutopilotActionKind.Demote => server with { IsVoter = false },
        _ => null,
    };

    private static string ActionsOf(AutopilotAssessment assessment) =>
        string.Join(", ", assessment.Actions.Select(static action => $"{action.Kind} {action.Name}"));
}
