using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Reboots voters at the two moments of an <see cref="UpgradeMigrationDriver"/> that faults seldom hit: between its
/// promotions and its demotions, and after it, when the older servers must be promoted again. Each reboot is long enough for a
/// removal.
/// </summary>
internal sealed class UpgradeReboots(World world, FaultInjector injector, Draw draw)
{
    private static readonly Duration _pollInterval = Duration.Milliseconds(100);

    /// <summary>Waits for the drawn moment, if the world has one, until the given deadline at most.</summary>
    public void Begin(Duration deadline)
    {
        switch (draw.Below(Draw.OnlyValue, 8))
        {
            case 0:
                Await(static (older, newer) => older.Length > 1 && newer.Length > 1 ? older[..1] : [], deadline);
                break;
            case 1 or 2:
                // Reboots so many newer voters that at most half of them stay up.
                Await(static (older, newer) => older.Length > 1 && newer.Length > 1 ? newer[..^(newer.Length / 2)] : [],
                    deadline);
                break;
            case 3 or 4 or 5 or 6:
                Await(static (older, newer) => older.Length == 0 && newer.Length > 1 ? newer[..1] : [], deadline);
                break;
        }
    }

    private void Await(Func<int[], int[], int[]> choose, Duration deadline)
    {
        int[] chosen = [];
        if (world.Leader is int leader && world.Status(leader).ConfigurationIndex <= world.Status(leader).Commit
            && world.Node(leader).AutopilotState?.Upgrade is { Status: not (UpgradeStatus.Idle or UpgradeStatus.Disabled) } info)
        {
            chosen = choose(VotersOn(info.Other, leader), VotersOn(info.Target, leader));
        }

        foreach (int server in chosen)
        {
            ServerOptions options = world.At(server).Options;
            world.Kill(server);
            injector.RestartLater(server, options.FailureTimeout + (options.AutopilotReconcileInterval * 2));
        }

        if (chosen.Length == 0 && world.Now < deadline)
        {
            injector.Later(_pollInterval, () => Await(choose, deadline));
        }
    }

    // Returns the running voters of one side in a random order, the leader last. The configuration may be newer than the state.
    private int[] VotersOn(UpgradeSide side, int leader)
    {
        Configuration configuration = world.Status(leader).Configuration;
        return
        [
            .. Enumerable.Range(0, world.ServerCount)
                .Where(server => world.IsUp(server) && IsVoterOnSide(world.Status(server).Self))
                .OrderBy(server => server == leader).ThenBy(server => draw.At(server).Key),
        ];

        bool IsVoterOnSide(ServerId id) => configuration.IsVoter(id) && (side.Voters.Contains(id) || side.NonVoters.Contains(id));
    }
}
