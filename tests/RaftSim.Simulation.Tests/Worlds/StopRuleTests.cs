using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that neither an operator who follows the stop rule nor autopilot loses the quorum.</summary>
public sealed class StopRuleTests
{
    [Theory]
    [InlineData("crash", "does not respond")]
    [InlineData("full disk", "has a full disk")]
    [InlineData("no entries", "has not caught up")]
    [InlineData("no leader", "does not hear from the leader")]
    public void A_voter_that_cannot_help_to_commit_does_not_count(string fault, string reason)
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);
        int faulty = world.Next(asked);
        Assert.Equal(new(true, "2 of 3 voters would be available, and the quorum is 2"), Check(world, asked, leader));
        switch (fault)
        {
            case "crash":
                world.Kill(faulty);
                break;
            case "full disk":
                world.Network.Rewrite = (from, sent) => from == faulty && sent.Message.Body is StatsReply reply
                    ? sent with { Message = ServerMessage.Of(reply with { IsDiskFull = true }) }
                    : sent;
                break;
            case "no entries":
                world.StallBulk(leader, faulty, isStalled: true);
                world.Commit(leader, "x");
                break;
            default:
                world.CutLink(leader, faulty);
                world.RunFor(Duration.Seconds(2));
                break;
        }

        Assert.Equal(
            new(false, $"1 of 3 voters would be available, and the quorum is 2; s{faulty}.global {reason}"),
            Check(world, asked, leader));
        Assert.True(Check(world, asked, faulty).IsSafe);
    }

    [Fact]
    public void A_pending_promotion_counts_against_the_quorum()
    {
        SimWorld world = World(2, voters: 1, newcomers: 1);
        world.RunFor(Duration.Seconds(5));

        Assert.Equal(Suffrage.NonVoter, world.SuffrageOf(1));
        Assert.Equal(
            new(false, "autopilot is about to promote s1.global; then 1 of 2 voters would be available, and the quorum is 2"),
            Check(world, 0, 1));
    }

    [Fact]
    public void A_voter_that_has_just_restarted_as_a_read_replica_does_not_count()
    {
        SimWorld world = World(2, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int replica = world.Next(leader);
        AutopilotState? before = world.Node(leader).AutopilotState;
        world.Await(() => !ReferenceEquals(before, world.Node(leader).AutopilotState), "a health check");
        world.Kill(replica);
        world.At(replica).Options = world.At(replica).Options with
        {
            Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { [ServerTraits.NonVoterTag] = "1" },
        };
        world.Restart(replica);

        Assert.StartsWith(
            $"autopilot is about to demote s{replica}", Check(world, leader, leader).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 1, "will promote")]
    [InlineData(3, 3, "will demote")]
    public void Autopilot_does_not_rely_on_servers_that_have_just_crashed(int voters, int newcomers, string outlook)
    {
        SimWorld world = World(3, voters, newcomers);
        AutopilotExplanation explanation;
        do
        {
            world.RunFor(Duration.Milliseconds(200));
            Assert.True(world.Now < Duration.Seconds(120));
            explanation = world.Ask<AutopilotExplanationReply>(0, new GetAutopilotExplanationRequest()).Explanation;
        }
        while (explanation.NextRound - explanation.Time > Duration.Seconds(2)
            || !explanation.Servers.Any(server => server.Outlook.StartsWith(outlook, StringComparison.Ordinal)));

        foreach (int server in Enumerable.Range(voters, newcomers).Take(2))
        {
            world.Kill(server);
        }

        world.RunFor(Duration.Seconds(30));
        world.Commit(0, "x");
    }

    [Fact]
    [Extended]
    public void Stopping_whatever_the_rule_allows_keeps_the_quorum()
    {
        int[] verdicts = [0, 0];
        for (ulong seed = 1; seed <= 30; seed++)
        {
            Prng random = new(seed);
            SimWorld world = World(seed, voters: 3, newcomers: 1 + (int)random.Below(4), hasZones: random.Chance(1, 2));
            List<int> running = [.. Enumerable.Range(0, world.ServerCount)];
            world.RunFor(Duration.Seconds(1 + (long)random.Below(40)));
            for (int step = 0; step < 12; step++)
            {
                int[] stopping = [.. running.OrderBy(_ => random.NextUInt64()).Take(1 + (int)random.Below(2))];
                bool isSafe = Check(world, running[(int)random.Below((ulong)running.Count)], stopping).IsSafe;
                verdicts[isSafe ? 1 : 0]++;
                foreach (int server in isSafe ? stopping : [])
                {
                    world.Kill(server);
                    running.Remove(server);
                }

                world.RunFor(Duration.Milliseconds(50 + (long)random.Below(4_000)));
            }

            world.RunFor(Duration.Seconds(30));
            world.Commit(running[0], "x");
        }

        AssertEach(verdicts, static count => Assert.InRange(count, 30, int.MaxValue));
    }

    // The newcomers have a newer version, and have just been started. A seventh server is a read replica.
    private static SimWorld World(ulong seed, int voters, int newcomers, bool hasZones = false)
    {
        SimWorld world = new(seed, voters + newcomers, new SimOptions
        {
            Newcomers = newcomers,
            NewcomersJoin = true,
            Configure = (number, options) => options with
            {
                Version = number < voters ? "1.0.0" : "2.0.0",
                InitialAutopilot = AutopilotConfig.Default with { EnableRedundancyZones = hasZones },
                Meta = new SortedDictionary<string, string>(StringComparer.Ordinal)
                {
                    [ServerTraits.ZoneTag] = $"z{number % 3}",
                    [ServerTraits.NonVoterTag] = number == 6 ? "1" : "0",
                },
            },
        });
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(13));
        world.Admit();
        return world;
    }

    private static StopVerdict Check(SimWorld world, int asked, params int[] servers)
    {
        ServerId[] stopping = Array.ConvertAll(servers, server => world.At(server).Status.Self);
        RaftConfigurationReply before = world.Ask<RaftConfigurationReply>(asked, new GetRaftConfigurationRequest(false));
        ProbeTargets others = new([.. before.Servers.Select(static server => server.Id).Except(stopping)], before.Commit);
        AgentReply agent = world.Ask<AgentReply>(asked, new GetAgentRequest { Probe = others });
        return new StopRule(
            world.Ask<RaftConfigurationReply>(asked, new GetRaftConfigurationRequest(false)),
            world.Ask<AutopilotHealthReply>(asked, new GetAutopilotHealthRequest()).State,
            world.Ask<AutopilotConfigReply>(asked, new GetAutopilotConfigRequest(false)).Config,
            agent).Decide(stopping);
    }
}
