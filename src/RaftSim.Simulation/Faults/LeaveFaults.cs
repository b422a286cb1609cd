using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults in which servers leave permanently, voluntarily or forced, and join again later.
internal static class LeaveFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Leave, 25, fault => WhenAllowed(fault, Leave)),
        new(FaultKind.ForceLeave, 25, fault => WhenAllowed(fault, ForceLeave)),
    ];

    /// <summary>Lets an operator bring back the servers that are removed by then.</summary>
    public static void JoinLater(FaultContext fault, Duration span) =>
        fault.Later(span, () =>
        {
            if (fault.World.Leader is int leader)
            {
                fault.World.Membership.Readmit(leader);
            }
        });

    private static void WhenAllowed(FaultContext fault, Action<FaultContext> action) =>
        fault.When(() => fault.Budget.CanRemove(), Duration.Seconds(20), () => action(fault));

    // Asks a server to leave. The server stops once it is removed; if it cannot leave, it keeps running.
    private static void Leave(FaultContext fault)
    {
        World world = fault.World;
        int server = fault.LeaderOrServer;
        if (!world.IsUp(server))
        {
            return;
        }

        SimRequest? leave = null;
        world.Processes.WhenStopped(server, () =>
        {
            if (leave is { Reply: DoneReply })
            {
                world.Membership.RecordLeave(server);
                fault.CountEffect();
                fault.RestartLater(server);
                JoinLater(fault, fault.Span + Duration.Seconds(5));
            }
        });
        leave = fault.Send(server, new LeaveRequest())!;
        fault.Budget.RecordRemoval(leave);
    }

    private static void ForceLeave(FaultContext fault)
    {
        World world = fault.World;
        int server = fault.Server;
        ServerId id = world.Status(server).Self;
        int target = Array.Find(fault.Shuffled(), other => other != server && world.IsUp(other));
        if (id.IsNone || target == server)
        {
            return;
        }

        // A running server must not be removed, unless another fault makes it unreachable.
        if (fault.Draw.PerMille(ForceKey.IsDead, 600))
        {
            world.Kill(server);
            fault.RestartLater(server, fault.Span + Duration.Seconds(2));
        }

        if (fault.Send(target, new RemoveServerRequest(id.Value, null) { OnlyFailed = true }) is { } request)
        {
            world.Membership.RecordLeave(server);
            fault.Budget.RecordRemoval(request);
            fault.CountEffect();
        }

        JoinLater(fault, fault.Span + Duration.Seconds(5));
    }

    // Draw keys for a force-leave.
    private abstract class ForceKey : InjectionKey
    {
        public const ushort IsDead = 6;
    }
}
