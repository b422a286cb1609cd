using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests servers that are upgraded in place, one after another.</summary>
public sealed class InPlaceUpgradeTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    [InlineData(5, true)]
    public void A_long_reboot_costs_no_other_server_its_vote(ulong seed, bool isFirst)
    {
        SimWorld world = new(seed);
        world.Await(() => Voters(world) == 3, "three voters");
        world.RunFor(Duration.Seconds(20));
        int old = world.AwaitLeader();
        int first = world.Next(old);
        int second = world.Next(first);
        Upgrade(world, first, Duration.Seconds(isFirst ? 25 : 1));
        world.RunFor(Duration.Seconds(30));
        Assert.Equal(3, Voters(world));

        Upgrade(world, second, Duration.Seconds(isFirst ? 1 : 25));
        world.Await(() => Voters(world) == 3, "three voters again");
        Assert.True(world.Status(world.Leader!.Value).Configuration.IsVoter(world.Status(old).Self));

        Upgrade(world, old, Duration.Seconds(1));
        world.RunFor(Duration.Seconds(30));
        Assert.Equal(3, Voters(world));
    }

    // Of four voters, one reboots for so long that it is removed. It votes again when it is back with its new version,
    // although the others still have the old one. A rolling upgrade waits for that.
    [Fact]
    public void A_long_reboot_of_one_of_four_ends_with_four_voters()
    {
        SimWorld world = new(seed: 3, servers: 4);
        world.Await(() => Voters(world) == 4, "four voters");
        world.RunFor(Duration.Seconds(20));

        Upgrade(world, world.Next(world.AwaitLeader()), Duration.Seconds(25));
        Assert.Equal(3, Voters(world));

        world.Await(() => world.Leader is not null && Voters(world) == 4, "four voters again");
    }

    [Fact]
    public void A_read_replica_that_voted_at_first_is_not_missed_twice()
    {
        SimWorld world = new(seed: 1, servers: 4, new SimOptions
        {
            Configure = (server, options) => options with
            {
                Version = server is 1 or 2 ? "0.2.0" : "0.1.0",
                Meta = server == 3 ? new Dictionary<string, string> { [ServerTraits.NonVoterTag] = "1" } : options.Meta,
            },
        });
        world.Await(() => Voters(world) == 3, "three voters");
        for (int second = 0; second < 30; second++)
        {
            world.RunFor(Duration.Seconds(1));
            Assert.True(world.Status(world.AwaitLeader()).Configuration.IsVoter(world.Status(0).Self));
        }
    }

    [Fact]
    public void Removals_in_an_upgrade_leave_the_remaining_old_server_its_vote()
    {
        SimWorld world = new(seed: 6, servers: 4);
        world.Await(() => Voters(world) == 4, "four voters");
        world.RunFor(Duration.Seconds(20));
        int leader = world.AwaitLeader();
        Upgrade(world, world.Next(leader), Duration.Seconds(1));
        world.RunFor(Duration.Seconds(1));
        for (int removed = 1; removed <= 2; removed++)
        {
            int server = (leader + 1 + removed) % 4;
            SimRequest removal = world.Request(leader, new RemoveServerRequest(world.Status(server).Self.Value, null));
            world.Await(() => removal.Reply is DoneReply, "a removal");
            world.Kill(server);
        }

        for (int second = 0; second < 40; second++)
        {
            world.RunFor(Duration.Seconds(1));
            Assert.Equal(2, Voters(world));
        }
    }

    // During the upgrade of four voters, one is removed because it reboots for too long, and an older one leaves for a
    // moment. When both are back, two newer servers do not replace the others: only one of the four has left.
    [Fact]
    public void A_leave_in_an_upgrade_counts_once()
    {
        SimWorld world = new(seed: 6, servers: 4);
        world.Await(() => Voters(world) == 4, "four voters");
        world.RunFor(Duration.Seconds(20));
        int leader = world.AwaitLeader();
        Upgrade(world, world.Next(leader), Duration.Seconds(1));
        world.RunFor(Duration.Seconds(5));
        int slow = (leader + 2) % 4;
        world.Servers[slow].Options = world.Servers[slow].Options with { Version = "0.2.0" };
        world.Crash(slow, SimDiskCrash.KeepAll);
        world.Await(() => Voters(world) == 3, "the removal of the server that is down");
        SimRequest leaving = world.Request(leader, new LeaveRequest());
        world.Await(() => leaving.Reply is DoneReply, "the leave");

        world.Crash(leader, SimDiskCrash.KeepAll);
        world.Restart(leader);
        world.Restart(slow);
        world.Rejoin(leader);
        world.Await(() => world.Leader is not null && Voters(world) == 4, "four voters again");

        for (int second = 0; second < 40; second++)
        {
            world.RunFor(Duration.Seconds(1));
            Assert.InRange(Voters(world), 3, 4);
        }
    }

    [Fact]
    [Extended]
    public void An_upgrade_by_tags_completes_whenever_it_is_allowed()
    {
        for (int offset = 0; offset < 20; offset++)
        {
            SimWorld world = new(seed: 7, servers: 8, new SimOptions
            {
                Newcomers = 4,
                NewcomersJoin = true,
                Configure = (server, options) => options with
                {
                    Version = server < 4 ? "0.1.0" : "0.0.9",
                    Meta = new Dictionary<string, string> { [ServerTraits.VersionTag] = server < 4 ? "1.0.9" : "1.1.0" },
                },
            });
            int leader = world.AwaitLeader();
            world.RunFor(Duration.Seconds(20));
            world.Admit();
            world.RunFor(Duration.Seconds(30) + (Duration.Milliseconds(500) * offset));
            Assert.Equal(4, Voters(world));

            world.Ask<SetAutopilotConfigReply>(leader, new SetAutopilotConfigRequest(
                AutopilotConfig.Default with { EnableCustomUpgrades = true }, null));
            world.RunFor(Duration.Seconds(40));
            Assert.Equal(4, Voters(world));
            Assert.False(world.Status(leader).Configuration.IsVoter(world.Status(leader).Self));
        }
    }

    // Upgrades a server, and checks that there are always at least two voters while two servers are up.
    private static void Upgrade(SimWorld world, int server, Duration down)
    {
        SimServer upgraded = world.Servers[server];
        upgraded.Options = upgraded.Options with { Version = "0.2.0" };
        world.Crash(server, SimDiskCrash.KeepAll);
        for (Duration passed = Duration.Zero; passed < down; passed += Duration.Seconds(1))
        {
            world.RunFor(Duration.Seconds(1));
            Assert.True(Voters(world) >= 2, $"{Voters(world)} voters {passed} after server {server} stopped");
        }

        world.Restart(server);
    }

    private static int Voters(SimWorld world) =>
        world.Leader is int leader ? world.Status(leader).Configuration.VoterCount : world.ServerCount;
}
