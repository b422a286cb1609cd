namespace RaftSim.Simulation.Faults;

// Faults that give servers new addresses but keep their data, as after a move to other machines or a restart of
// containers.
internal static class AddressFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.NewAddress, 30, Move),
    ];

    private static void Move(FaultStrike strike)
    {
        SimWorld world = strike.World;
        if (world.Committed == LogIndex.Zero)
        {
            // Before there is a cluster, all servers need the same initial peers, which is the operators' task.
            return;
        }

        int[] here = [.. strike.Shuffled().Where(world.IsHere)];
        int[] moved = strike.Draw.Below(MoveKey.Moved, 8) switch
        {
            0 or 1 or 2 => [.. here.Where(server => server == strike.LeaderOrServer)],
            3 or 4 => here[..(1 + strike.Draw.Below(MoveKey.Count, here.Length))],
            5 => here[..Math.Min(2, here.Length)],
            _ => here,
        };
        if (moved.Length == 0)
        {
            return;
        }

        // The other servers keep running if the budget allows it; otherwise all servers stop. In half of the cases with
        // several moving servers, each of them takes over the address of the next one.
        bool isKept = strike.Budget.MayMove(moved);
        moved = isKept || FaultBudget.LeavesNoQuorum(world, moved) ? moved : here;
        if (!isKept && !strike.Budget.IsRecoverable(moved))
        {
            return;
        }

        bool isPassedOn = moved.Length > 1 && strike.Draw.PerMille(MoveKey.IsPassedOn, 500);
        ServerAddress[] addresses = [.. moved.Select(world.AddressOf)];
        addresses = isPassedOn
            ? [.. addresses[1..], addresses[0]]
            : [.. moved.Select(_ => world.Addresses.NewAddress())];
        int[] stopped = isKept ? moved : here;
        foreach (int server in stopped)
        {
            Stop(strike, server);
        }

        world.Addresses.Move(moved, addresses);
        foreach (int server in stopped)
        {
            world.Addresses.Enlist(server, isWhole: !isKept);
            strike.RestartLater(server, strike.Draw.At(server).Around(StrikePartKey.Down, Duration.Seconds(1)));
        }

        if (isKept)
        {
            UpdateOthers(strike, moved);
        }
    }

    // In half of the cases the power fails, and unsynced data may be lost.
    private static void Stop(FaultStrike strike, int server)
    {
        if (strike.Draw.PerMille(MoveKey.IsPowerLoss, 500))
        {
            strike.World.Crash(server);
        }
        else
        {
            strike.World.Kill(server);
        }
    }

    // In half of the cases the other servers keep their peer lists, unless most of the addresses are stale.
    private static void UpdateOthers(FaultStrike strike, int[] moved)
    {
        bool isUpdated = strike.Draw.PerMille(MoveKey.IsUpdated, 500);
        ProcessFaults.OneByOne(strike, server =>
        {
            if (!moved.Contains(server) && (isUpdated || strike.World.Addresses.IsListUseless(server)))
            {
                strike.StopAndRestart(server, Duration.Milliseconds(100));
                strike.World.Addresses.Enlist(server);
            }
        });
    }

    // Draw keys for an address change. The other servers then restart one by one.
    private abstract class MoveKey : ProcessFaults.OneByOneKey
    {
        public const ushort Moved = 5;
        public const ushort Count = 6;
        public const ushort IsPassedOn = 7;
        public const ushort IsPowerLoss = 8;
        public const ushort IsUpdated = 9;
    }
}
