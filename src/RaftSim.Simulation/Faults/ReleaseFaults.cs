using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Clients request features that the old release lacks from upgraded servers. StateMachineUpgrade installs the newest one.
internal static class ReleaseFaults
{
    private static readonly Duration _timeout = Duration.Seconds(15);

    public static FaultCatalogue.Entry[] All => [new(FaultKind.OldRelease, 2, Inject, PerMille: 300)];

    /// <summary>Returns a command that only the upgraded state machine knows.</summary>
    public static ProposeRequest UpgradedCommand(ulong number) =>
        new((byte[])[.. TallyMachine.UpgradedPrefix, .. BitConverter.GetBytes(number)]);

    /// <summary>Returns the first step of a restore of a certain size.</summary>
    public static RestoreSnapshotRequest BeginRestore(long bytes) =>
        new(new(RestoreVerb.Begin) { Bytes = bytes }, Encoding.UTF8.GetBytes(nameof(TallyMachine)));

    private static void Inject(FaultContext fault)
    {
        SimWorld world = fault.World;
        int[] old = [.. Enumerable.Range(0, world.ServerCount).Where(server => !world.At(server).Code.RunsNew)];
        if (world.Options.OldRelease is not { } release || old.Length == 0)
        {
            return;
        }

        fault.OnEffect();
        if (old is [int last] && last == release.Straggler && fault.Draw.PerMille(ReleaseKey.IsCrashed, 250))
        {
            CrashUntilRemoved(fault, last);
        }

        int[] upgraded = [.. fault.Shuffled().Except(old)];
        if (upgraded.Length > 0)
        {
            UseNewFeature(fault, upgraded[0]);
        }
    }

    // If autopilot removes the server, the others use a new command, and it returns to a cluster that has done so.
    private static void CrashUntilRemoved(FaultContext fault, int server)
    {
        ServerOptions options = fault.World.At(server).Options;
        Duration removalDelay = (options.FailureTimeout * 2) + options.AutopilotReconcileInterval;
        if (fault.CrashAndRestart(server, removalDelay + Duration.Seconds(1)))
        {
            fault.Later(removalDelay, () => fault.Send(fault.World.Leader ?? 0, UpgradedCommand(~fault.Draw.Key)));
        }
    }

    private static void UseNewFeature(FaultContext fault, int server)
    {
        if (fault.Draw.PerMille(ReleaseKey.IsCommand, 600))
        {
            fault.Send(server, UpgradedCommand(fault.Draw.Key));
        }
        else if (fault.Send(server, BeginRestore(Limits.RestoreBytesMax + fault.Draw.Below(ReleaseKey.Excess, 2))) is { } sent)
        {
            fault.When(() => sent.IsOver, _timeout, () =>
            {
                if (sent.Reply is CommandReply begun)
                {
                    fault.Send(server, new RestoreSnapshotRequest(new(RestoreVerb.Abandon, begun.Index)));
                }
            });
        }
    }

    // Draw keys for a request in a cluster with an old release.
    private abstract class ReleaseKey : InjectionKey
    {
        public const ushort IsCrashed = 6;
        public const ushort IsCommand = 7;
        public const ushort Excess = 8;
    }
}
