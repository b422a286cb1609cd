using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Lets a server of another region or another cluster try to join. The Raft checkers support only one cluster, so this happens in
/// a separate world, without the user's state machine.
/// </summary>
internal static class ForeignClusterFaults
{
    private const string Name = "strangers";
    private const int Foreign = 3;

    private static readonly Duration _timeout = Duration.Seconds(30);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Strangers, 60, Inject)];

    /// <summary>Creates three servers that are each other's initial peers, and one whose only initial peer is itself.</summary>
    public static World WorldOf(ulong seed, SimEngine engine, Func<ServerOptions, ServerOptions> foreign)
    {
        World world = new(seed, Foreign + 1, new()
        {
            Engine = engine,
            HashesContents = false,
            Configure = (server, options) => server == Foreign
                ? foreign(options with { Peers = [options.Peers[Foreign]] })
                : options with { Peers = [.. options.Peers.Take(Foreign)] },
        });
        world.Start();
        return world;
    }

    /// <summary>Requires that the three form a cluster, and that one of them rejects the foreign server.</summary>
    public static void RequireRejection(World world, int target)
    {
        Require(world.RunUntil(() => world.Status(target).Commit > LogIndex.Zero, _timeout), "three servers form no cluster");
        world.RunUntil(() => world.At(Foreign) is { Options.WaitToJoin: true } or { Status.Commit.Value: > 0 }, _timeout);
        SimRequest join = world.Request(Foreign, new JoinRequest([world.AddressOf(target)]));
        world.RunUntil(() => join.IsOver, _timeout);
        Require(join.Reply is JoinReply { Joined: 0 }, $"a foreign server that tries to join gets {join.Reply}");
        world.RunFor(world.At(target).Options.AnnounceInterval * 2);
        Require(world.Status(target).Configuration.Servers.Length == Foreign
            && world.Node(Foreign).Cluster != world.Node(target).Cluster, "a foreign server is admitted");

        void Require(bool condition, string message)
        {
            if (!condition)
            {
                world.Fail(Name, message);
            }
        }
    }

    private static void Inject(FaultContext fault)
    {
        if (fault.World.HasUserMachine && !fault.MustInject)
        {
            return;
        }

        Prng random = fault.Draw.Stream();
        bool isOfOtherRegion = random.Chance(1, 2);
        World other = WorldOf(
            random.NextUInt64(),
            fault.World.Options.Engine,
            options => isOfOtherRegion ? options with { Region = "other", WaitToJoin = true } : options);
        fault.RunInOtherWorld(
            other,
            $"a server of another {(isOfOtherRegion ? "region" : "cluster")} asks to join",
            () => RequireRejection(other, (int)random.Below(Foreign)));
    }
}
