using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults in which servers leave permanently, voluntarily or forced, and join again later.
internal static class LeaveFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Leave, 25, strike => WhenAllowed(strike, Leave)),
        new(FaultKind.ForceLeave, 25, strike => WhenAllowed(strike, ForceLeave)),
    ];

    private static void WhenAllowed(FaultStrike strike, Action<FaultStrike> action) =>
        strike.When(() => strike.Budget.MayRemove(), Duration.Seconds(20), () => action(strike));

    // Asks a server to leave. The server stops once it is removed; if it cannot leave, it keeps running.
    private static void Leave(FaultStrike strike)
    {
        SimWorld world = strike.World;
        int server = strike.LeaderOrServer;
        if (!world.IsUp(server))
        {
            return;
        }

        SimRequest? leave = null;
        world.Processes.WhenStopped(server, () =>
        {
            if (leave is { Reply: DoneReply })
            {
                world.Membership.HasLeft(server);
                strike.Fired();
                strike.RestartLater(server);
                JoinLater(strike);
            }
        });
        leave = strike.Ask(server, new LeaveRequest())!;
        strike.Budget.Removing(leave);
    }

    private static void ForceLeave(FaultStrike strike)
    {
        SimWorld world = strike.World;
        int server = strike.Server;
        ServerId id = world.Status(server).Self;
        int asked = Array.Find(strike.Shuffled(), other => other != server && world.IsUp(other));
        if (id.IsNone || asked == server)
        {
            return;
        }

        // A running server must not be removed, unless another fault makes it unreachable.
        if (strike.Draw.PerMille(ForceKey.IsDead, 600))
        {
            world.Kill(server);
            strike.RestartLater(server, strike.Span + Duration.Seconds(2));
        }

        if (strike.Ask(asked, new RemoveServerRequest(id.Value, null) { OnlyFailed = true }) is { } request)
        {
            world.Membership.HasLeft(server);
            strike.Budget.Removing(request);
            strike.Fired();
        }

        JoinLater(strike);
    }

    private static void JoinLater(FaultStrike strike) =>
        strike.Later(strike.Span + Duration.Seconds(5), () =>
        {
            if (strike.World.Leader is int leader)
            {
                strike.World.Membership.Readmit(leader);
            }
        });

    // Draw keys for a force-leave.
    private abstract class ForceKey : StrikeKey
    {
        public const ushort IsDead = 6;
    }
}
