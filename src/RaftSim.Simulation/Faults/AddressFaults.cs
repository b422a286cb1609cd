namespace RaftSim.Simulation.Faults;

// Faults that give servers new addresses but keep their data, as after a move to other machines or a restart of
// containers.
internal static class AddressFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.NewAddress, 30, Move),
    ];

    private static void Move(FaultContext fault)
    {
        World world = fault.World;
        if (world.Committed == LogIndex.Zero)
        {
            // Before there is a cluster, all servers need the same initial peers, which is the operators' task.
            return;
        }

        int[] present = [.. fault.Shuffled().Where(world.IsPresent)];
        int[] moved = fault.Draw.Below(MoveKey.Moved, 8) switch
        {
            0 or 1 or 2 => [.. present.Where(server => server == fault.LeaderOrServer)],
            3 or 4 => present[..(1 + fault.Draw.Below(MoveKey.Count, present.Length))],
            5 => present[..Math.Min(2, present.Length)],
            _ => present,
        };
        if (moved.Length == 0)
        {
            return;
        }

        // The other servers keep running if the budget allows it; otherwise all servers stop. In half of the cases with
        // several moving servers, each of them takes over the address of the next one.
        bool othersStayUp = fault.Budget.CanMove(moved);
        if (!othersStayUp && !FaultBudget.LeavesNoQuorum(world, moved))
        {
            moved = present;
        }

        if (!othersStayUp && !fault.Budget.IsRecoverable(moved))
        {
            return;
        }

        bool isRotated = moved.Length > 1 && fault.Draw.PerMille(MoveKey.IsRotated, 500);
        ServerAddress[] addresses = [.. moved.Select(world.AddressOf)];
        addresses = isRotated
            ? [.. addresses[1..], addresses[0]]
            : [.. moved.Select(_ => world.Addresses.NewAddress())];
        int[] stopped = othersStayUp ? moved : present;
        foreach (int server in stopped)
        {
            Stop(fault, server);
        }

        world.Addresses.Move(moved, addresses);
        foreach (int server in stopped)
        {
            world.Addresses.RefreshPeers(server, includeAll: !othersStayUp);
            fault.RestartLater(server, fault.Draw.At(server).Around(FaultPartKey.Down, Duration.Seconds(1)));
        }

        if (othersStayUp)
        {
            UpdateOthers(fault, moved);
        }
    }

    // In half of the cases the power fails, and unsynced data may be lost.
    private static void Stop(FaultContext fault, int server)
    {
        if (fault.Draw.PerMille(MoveKey.IsPowerLoss, 500))
        {
            fault.World.Crash(server);
        }
        else
        {
            fault.World.Kill(server);
        }
    }

    // In half of the cases the other servers keep their peer lists, unless most of the addresses are stale.
    private static void UpdateOthers(FaultContext fault, int[] moved)
    {
        bool isUpdated = fault.Draw.PerMille(MoveKey.IsUpdated, 500);
        ProcessFaults.OneByOne(fault, server =>
        {
            if (!moved.Contains(server) && (isUpdated || fault.World.Addresses.IsPeerListUnusable(server)))
            {
                fault.StopAndRestart(server, Duration.Milliseconds(100));
                fault.World.Addresses.RefreshPeers(server);
            }
        });
    }

    // Draw keys for an address change. The other servers then restart one by one.
    private abstract class MoveKey : ProcessFaults.OneByOneKey
    {
        public const ushort Moved = 5;
        public const ushort Count = 6;
        public const ushort IsRotated = 7;
        public const ushort IsPowerLoss = 8;
        public const ushort IsUpdated = 9;
    }
}
