using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Tests that a cluster that has lost voters gets as many again, also while its servers run different versions.
/// </summary>
public sealed class MissingVotesTests
{
    [Fact]
    public void The_only_server_of_a_zone_votes_again_after_its_upgrade()
    {
        SimWorld world = new(seed: 1, servers: 3, new SimOptions
        {
            Configure = (server, options) => Script.InZone($"z{server}", options),
        });
        world.Await(() => world.Voters() == "0 1 2", "three voters");
        world.RunFor(Duration.Seconds(20));
        for (int i = 0; i < 2; i++)
        {
            int upgraded = world.Next(world.AwaitLeader());
            upgraded = Runs(world, upgraded, "0.2.0") ? world.Next(upgraded) : upgraded;
            Upgrade(world, upgraded);
            world.Crash(upgraded);
            world.Await(() => world.Voters().Length == 3, "the loss of the vote");

            world.Restart(upgraded);
            world.Await(() => world.Voters() == "0 1 2", "three voters again");
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void Servers_that_leave_for_their_upgrade_vote_again(int servers)
    {
        SimWorld world = new(seed: 2, servers);
        string all = string.Join(' ', Enumerable.Range(0, servers));
        world.Await(() => world.Voters() == all, "all voters");
        world.RunFor(Duration.Seconds(20));
        for (int server = 0; server < servers; server++)
        {
            world.Ask<DoneReply>(server, new LeaveRequest());
            Upgrade(world, server);
            world.Crash(server);
            world.RunFor(Duration.Seconds(10));
            world.Restart(server);
            world.Rejoin(server);
            world.Await(() => world.Voters() == all, $"all voters after the upgrade of server {server}");
        }
    }

    [Fact]
    public void Old_servers_substitute_for_a_new_one()
    {
        SimWorld world = new(seed: 3, servers: 6, WithNewcomers(old: 3, newer: 3));
        world.Await(() => world.Voters() == "0 1 2", "three voters");
        world.RunFor(Duration.Seconds(20));
        world.Admit();
        world.Await(() => world.Voters() == "3 4 5", "the upgrade");
        int lost = world.Next(world.AwaitLeader()) is var next and >= 3 ? next : 3;

        world.Crash(lost);
        world.Await(() => world.Voters().StartsWith("0 1 2 ", StringComparison.Ordinal), "the old voters");

        world.Restart(lost);
        world.Await(() => world.Voters() == "3 4 5", "three new voters");
    }

    [Fact]
    public void An_upgrade_does_not_wait_for_servers_that_an_operator_removed()
    {
        SimWorld world = new(seed: 4, servers: 8, WithNewcomers(old: 5, newer: 3));
        world.Await(() => world.Voters() == "0 1 2 3 4", "five voters");
        world.RunFor(Duration.Seconds(20));
        int leader = world.AwaitLeader();
        int[] dead = [(leader + 1) % 5, (leader + 2) % 5];
        foreach (int server in dead)
        {
            world.Kill(server);
        }

        world.Await(() => world.Voters().Split(' ').Length == 3, "the removals");
        foreach (int server in dead)
        {
            world.Ask<DoneReply>(leader, new RemoveServerRequest(world.Status(server).Self.Value, null) { OnlyFailed = true });
        }

        world.Ask<ErrorReply>(leader, new RemoveServerRequest(world.Status(dead[0]).Self.Value, null));
        world.Admit();
        world.Await(() => world.Voters() == "5 6 7", "the upgrade");
    }

    private static SimOptions WithNewcomers(int old, int newer) => new()
    {
        Newcomers = newer,
        Configure = (server, options) => server < old ? options : options with { Version = "0.2.0" },
    };

    private static bool Runs(SimWorld world, int server, string version) =>
        string.Equals(world.Servers[server].Options.Version, version, StringComparison.Ordinal);

    private static void Upgrade(SimWorld world, int server) =>
        world.Servers[server].Options = world.Servers[server].Options with { Version = "0.2.0" };
}
