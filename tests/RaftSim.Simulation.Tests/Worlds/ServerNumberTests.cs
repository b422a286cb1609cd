using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that an operator's request finds a server by its number, also after its address or id has changed.</summary>
public sealed class ServerNumberTests
{
    [Theory]
    [InlineData(false, null)]
    [InlineData(true, null)]
    [InlineData(false, 2)]
    [InlineData(true, 2)]
    public void A_server_that_has_swapped_its_address_is_removed_by_its_id(bool withLeader, int? offsetOfVia)
    {
        SimWorld world = Healthy();
        int removed = withLeader ? world.Leader!.Value : world.Next(world.Leader!.Value);
        ServerId[] others = IdsWithout(world, removed);
        world.SwapAddresses(removed, world.Next(removed));
        world.Kill(removed);

        world.RemovePeer(removed, (removed + offsetOfVia) % world.ServerCount);

        Assert.Equal(others, Peers(world));
    }

    [Fact]
    public void A_server_with_a_new_id_is_removed_by_its_address()
    {
        SimWorld world = Healthy();
        int removed = world.Next(world.Leader!.Value);
        ServerId[] others = IdsWithout(world, removed);
        GiveNewId(world, removed);

        world.RemovePeer(removed);

        Assert.Equal(others, Peers(world));
    }

    [Fact]
    public void The_former_address_of_another_server_does_not_remove_that_one()
    {
        SimWorld world = Healthy();
        int wiped = world.Next(world.Leader!.Value);
        GiveNewId(world, wiped);
        world.SwapAddresses(wiped, world.Next(wiped));
        world.Kill(wiped);

        Assert.Matches("NotFound", Assert.Throws<InvalidOperationException>(() => world.RemovePeer(wiped)).Message);
    }

    [Theory]
    [InlineData("remove s0 s1")]
    [InlineData("remove-dead")]
    public void A_scenario_removes_the_server_that_it_names(string verb) =>
        RunAfterSwap($"leads s0\nat 10s kill s1\nat 10s {verb}\nat 12s expect removed s1\nat 12s expect vote s2");

    [Fact]
    public void A_scenario_asks_for_a_transfer_to_the_server_that_it_names()
    {
        SimWorld world = RunAfterSwap("at 10s transfer s0 s1");

        TransferLeadershipRequest first = world.Requests.Select(sent => sent.Request).OfType<TransferLeadershipRequest>().First();
        Assert.Equal(world.Status(1).Self.Value, first.Id);
    }

    private static SimWorld RunAfterSwap(string lines)
    {
        SimScenario scenario = SimScenario.Parse($"servers 5\nfor 15s\nat 10s swap-addresses s1 s2\n{lines}");
        SimWorld world = scenario.World();
        world.Run(scenario.Duration).RequireSuccess();
        return world;
    }

    private static SimWorld Healthy()
    {
        SimWorld world = new(seed: 1, servers: 5);
        world.SetAutopilot(new() { CleanupDeadServers = false });
        world.WaitForHealth(health => health.FailureTolerance == 2);
        return world;
    }

    private static void GiveNewId(SimWorld world, int server)
    {
        ServerId before = world.Status(server).Self;
        world.Wipe(server);
        world.Restart(server);
        Assert.True(world.RunUntil(() => world.Status(server).Self is { IsNone: false } id && id != before, Duration.Seconds(1)));
        world.Kill(server);
    }

    private static ServerId[] IdsWithout(SimWorld world, int server) =>
        [.. Peers(world).Where(id => id != world.Status(server).Self)];

    private static ServerId[] Peers(SimWorld world) => [.. world.GetRaftConfiguration().Servers.Select(peer => peer.Id).Order()];
}
