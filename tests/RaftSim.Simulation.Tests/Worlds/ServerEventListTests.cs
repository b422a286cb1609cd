using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests <see cref="SimWorld.ServerEvents"/>.</summary>
public sealed class ServerEventListTests
{
    [Fact]
    public void A_prune_is_listed_with_its_time_its_leader_and_its_subject()
    {
        SimWorld world = new(seed: 1, servers: 3);
        IReadOnlyList<SimServerEvent> events = world.ServerEvents;
        world.WaitForHealth(static health => health.FailureTolerance == 1);
        Duration killedAt = world.Now;

        world.Kill(2);
        world.WaitForHealth(static health => health.Servers.Count == 2);

        SimServerEvent pruned =
            Assert.Single(events, static one => one.Code is { Action: EventAction.RemoveFailed, Phase: EventPhase.Done });
        Assert.Equal(world.Status(2).Self, pruned.Subject);
        Assert.Equal(world.Leader, pruned.Server);
        Assert.InRange(pruned.Time.Nanos, (killedAt + Duration.Seconds(4)).Nanos, world.Now.Nanos);
        Assert.Equal(events.OrderBy(static one => one.Time), events);
    }

    [Fact]
    public void A_list_that_has_dropped_an_event_cannot_be_read_but_a_report_has_the_latest()
    {
        SimWorld world = new(seed: 1, servers: 1);
        IReadOnlyList<SimServerEvent> events = world.ServerEvents;
        while (events.Count < 100_000)
        {
            world.Parts.History.Add(0, new ServerEvent(ServerEventKind.Disk, "earlier"));
        }

        Assert.Equal(100_000, world.ServerEvents.Count);
        world.Parts.History.Add(0, new ServerEvent(ServerEventKind.Disk, "latest"));

        Assert.Throws<InvalidOperationException>(() => world.ServerEvents);
        Assert.Throws<InvalidOperationException>(() => events.Count);
        Assert.Throws<InvalidOperationException>(() => events[0]);
        Assert.Throws<InvalidOperationException>(() => events.Any(static one => one.Server == 1));
        Assert.Matches("earlier.*\n.*latest", world.Parts.History.DescribeLatest(2));
    }
}
