using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Lets a server of another region or another cluster try to join. The Raft checkers support only one cluster, so this happens in
/// a separate world, without the user's state machine.
/// </summary>
internal static class StrangerFaults
{
    private const string Name = "strangers";
    private const int Stranger = 3;

    private static readonly Duration _patience = Duration.Seconds(30);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Strangers, 60, Strike)];

    /// <summary>Creates three servers that are each other's initial peers, and one whose only initial peer is itself.</summary>
    public static SimWorld WorldOf(ulong seed, Func<ServerOptions, ServerOptions> stranger) => new(seed, Stranger + 1, new()
    {
        Profile = Profile.Bare,
        Configure = (server, options) => server == Stranger
            ? stranger(options with { Peers = [options.Peers[Stranger]] })
            : options with { Peers = [.. options.Peers.Take(Stranger)] },
    });

    /// <summary>Requires that the three form a cluster, and that one of them rejects the foreign server.</summary>
    public static void RequireRefusal(SimWorld world, int asked)
    {
        Require(world.RunUntil(() => world.Status(asked).Commit > LogIndex.Zero, _patience), "three servers form no cluster");
        world.RunUntil(() => world.At(Stranger) is { Options.WaitToJoin: true } or { Status.Commit.Value: > 0 }, _patience);
        SimRequest join = world.Request(Stranger, new JoinRequest([world.AddressOf(asked)]));
        world.RunUntil(() => join.IsOver, _patience);
        Require(join.Reply is JoinReply { Joined: 0 }, $"a foreign server that tries to join gets {join.Reply}");
        world.RunFor(world.At(asked).Options.AnnounceInterval * 2);
        Require(world.Status(asked).Configuration.Servers.Length == Stranger
            && world.Node(Stranger).Cluster != world.Node(asked).Cluster, "a foreign server is admitted");

        void Require(bool isSo, string otherwise)
        {
            if (!isSo)
            {
                world.Fail(Name, otherwise);
            }
        }
    }

    private static void Strike(FaultStrike strike)
    {
        if (strike.World.HasUserMachine && !strike.IsOverdue)
        {
            return;
        }

        Prng random = strike.Draw.Stream();
        bool isOfOtherRegion = random.Chance(1, 2);
        SimWorld other = WorldOf(
            random.NextUInt64(), options => isOfOtherRegion ? options with { Region = "other", WaitToJoin = true } : options);
        (other.Trace, other.IsCancelled) = (strike.World.Trace, strike.World.IsCancelled);
        strike.World.Say($"in another world, a server of another {(isOfOtherRegion ? "region" : "cluster")} asks to join");
        try
        {
            RequireRefusal(other, (int)random.Below(Stranger));
        }
        catch (SimulationFailedException failed) when (failed.Result is { Violation: { } violation })
        {
            throw new ViolationException(violation.Checker, $"in another world, {violation.Explanation}");
        }

        strike.World.Say("the other world has ended");
        strike.World.Tracer.Include(other);
        strike.Fired();
    }
}
