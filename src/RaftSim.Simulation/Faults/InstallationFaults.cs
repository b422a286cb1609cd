using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>Faults in the life of an <see cref="InstalledCluster"/>. Each happens in a separate world.</summary>
internal static class InstallationFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.MissingVolumes, 90, static fault => Inject(fault, serversMin: 1, LoseVolumes)),
        new(FaultKind.ReturningServer, 90, static fault => Inject(fault, serversMin: 3, RemoveAndReturn)),
    ];

    /// <summary>Most or all servers boot without their volumes. With them, the same cluster must work again.</summary>
    public static void LoseVolumes(InstalledCluster cluster, Prng random)
    {
        World world = cluster.World;
        cluster.Disturb(isCareless: random.Chance(1, 2));
        cluster.Form();
        ClusterId original = world.Node(0).Cluster;
        int first = cluster.AnyServer();
        int count = world.ServerCount - (int)random.Below((ulong)(world.ServerCount + 1) / 2);
        Action[] mounts = [.. Enumerable.Range(first, count).Select(server => cluster.Unmount(server % world.ServerCount))];
        cluster.Disturb(isCareless: random.Chance(2, 3));
        Array.ForEach(mounts, static mount => mount());
        cluster.Await(
            () => cluster.IsComplete && world.Node(0).Cluster == original, "the cluster does not return with its volumes");
    }

    /// <summary>
    /// A server is pruned, leaves or is removed, and runs again. A pruned one must return by itself. Any other must learn of its
    /// removal, and return after an operator's join or with an empty data directory.
    /// </summary>
    public static void RemoveAndReturn(InstalledCluster cluster, Prng random)
    {
        World world = cluster.World;
        cluster.Form();
        int server = cluster.AnyServer();
        int member = (server + 1) % world.ServerCount;
        ServerId id = world.Status(server).Self;
        (int Target, ServerRequest Request)? removal = random.Below(4) switch
        {
            0 => (server, new LeaveRequest()),
            1 or 2 => (member, new RemoveServerRequest(id.Value, null)),
            _ => null,
        };
        if (removal is null || (removal.Value.Target == member && random.Chance(1, 2)))
        {
            world.Kill(server);
        }

        // An operator may also remove a server that was pruned.
        if (!world.IsUp(server) && (removal is null || random.Chance(1, 2)))
        {
            cluster.Await(() => cluster.Committed?.Contains(id) == false, $"server {server} is not pruned");
        }

        if (removal is var (target, request))
        {
            SimRequest? sent = null;
            cluster.Await(
                () => sent is { IsOver: true } && cluster.Committed is { } members && !members.Contains(id)
                    && members.FindAbsent(id) is null,
                $"server {server} is not removed",
                () => sent = sent is not { IsOver: false } && world.IsUp(target) ? world.Request(target, request) : sent);
            world.Kill(server);
            world.Restart(server);
            BringBack(cluster, server, member, random);
        }

        world.Restart(server);
        cluster.Await(() => cluster.IsComplete, $"server {server} does not return");
    }

    private static void BringBack(InstalledCluster cluster, int server, int member, Prng random)
    {
        World world = cluster.World;
        cluster.Await(
            () => world.Node(server).OutsideError?.Reason == ReasonCode.Removed,
            $"server {server} does not learn of its removal");
        world.RunFor(random.Between(Duration.Zero, Duration.Seconds(3)));
        if (random.Chance(1, 3))
        {
            _ = cluster.Unmount(server);
            return;
        }

        (int contacted, int other) = random.Chance(1, 2) ? (server, member) : (member, server);
        cluster.Await(
            IsMember, $"server {server} cannot join", () => world.Request(contacted, new JoinRequest([world.AddressOf(other)])));

        bool IsMember() => cluster.Committed?.Contains(world.Status(server).Self) == true;
    }

    private static void Inject(FaultContext fault, int serversMin, Action<InstalledCluster, Prng> story)
    {
        if (fault.World.HasUserMachine && !fault.MustInject)
        {
            return;
        }

        Prng random = fault.Draw.Stream();
        int servers = serversMin + (int)random.Below((ulong)(6 - serversMin));
        InstalledCluster cluster = new(random, servers, fault.World.Options.Engine);
        fault.RunInOtherWorld(cluster.World, "an operator installs a cluster", () => story(cluster, random));
    }
}
