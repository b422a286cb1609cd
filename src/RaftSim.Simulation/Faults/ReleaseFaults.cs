using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Clients request features that the old release lacks from upgraded servers. StateMachineUpgrade installs the newest one.
internal static class ReleaseFaults
{
    private static readonly Duration _patience = Duration.Seconds(15);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.OldRelease, 2, Strike, PerMille: 300)];

    /// <summary>Returns a command that only the upgraded state machine knows.</summary>
    public static ProposeRequest NewCommand(ulong number) =>
        new((byte[])[.. TallyMachine.UpgradedPrefix, .. BitConverter.GetBytes(number)]);

    /// <summary>Returns the first step of a restore of a certain size.</summary>
    public static RestoreSnapshotRequest BeginRestore(long bytes) =>
        new(new(RestoreVerb.Begin) { Bytes = bytes }, Encoding.UTF8.GetBytes(nameof(TallyMachine)));

    private static void Strike(FaultStrike strike)
    {
        SimWorld world = strike.World;
        int[] old = [.. Enumerable.Range(0, world.ServerCount).Where(server => !world.At(server).Code.RunsNew)];
        if (world.Options.OldRelease is not { } release || old.Length == 0)
        {
            return;
        }

        strike.OnEffect();
        if (old is [int last] && last == release.Straggler && strike.Draw.PerMille(ReleaseKey.IsAway, 250))
        {
            TakeAway(strike, last);
        }

        foreach (int server in strike.Shuffled().Except(old).Take(1))
        {
            Ask(strike, server);
        }
    }

    // If autopilot removes the server, the others use a new command, and it returns to a cluster that has done so.
    private static void TakeAway(FaultStrike strike, int server)
    {
        ServerOptions options = strike.World.At(server).Options;
        Duration removed = (options.FailureTimeout * 2) + options.AutopilotReconcileInterval;
        if (strike.CrashAndRestart(server, removed + Duration.Seconds(1)))
        {
            strike.Later(removed, () => strike.Ask(strike.World.Leader ?? 0, NewCommand(~strike.Draw.Key)));
        }
    }

    private static void Ask(FaultStrike strike, int server)
    {
        if (strike.Draw.PerMille(ReleaseKey.IsCommand, 600))
        {
            strike.Ask(server, NewCommand(strike.Draw.Key));
        }
        else if (strike.Ask(server, BeginRestore(Limits.RestoreBytesMax + strike.Draw.Below(ReleaseKey.Excess, 2))) is { } asked)
        {
            strike.When(() => asked.IsOver, _patience, () =>
            {
                if (asked.Reply is CommandReply begun)
                {
                    strike.Ask(server, new RestoreSnapshotRequest(new(RestoreVerb.Abandon, begun.Index)));
                }
            });
        }
    }

    // Draw keys for a request in a cluster with an old release.
    private abstract class ReleaseKey : StrikeKey
    {
        public const ushort IsAway = 6;
        public const ushort IsCommand = 7;
        public const ushort Excess = 8;
    }
}
