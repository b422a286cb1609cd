using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// Does the work of an operator whose servers stop at SimOptions.FatalCommand.
public sealed partial class SimWorld
{
    private static readonly Duration _skipDowntime = Duration.Milliseconds(300);

    /// <summary>Knows which commands the servers have skipped.</summary>
    internal SameSkips Skips { get; } = new();

    /// <summary>
    /// Stops a server, and starts it again with the setting that its error names. Later starts lack the setting, as if the
    /// operator had removed it too early.
    /// </summary>
    internal void RestartPast(SimServer server, string setting)
    {
        Say(server, $"fails at the fatal command, and is given SkipCommands={setting}");
        Kill(server.Number);
        server.SkipCommands = setting;
        server.RestartAt = checked(Timeline.Now + _skipDowntime.Nanos);
        Timeline.Schedule(server.RestartAt, SimEventKind.Restart, server.Number, server.Incarnation);
    }

    /// <summary>Stops a server whose state machine has failed, and reports the error as its host does.</summary>
    internal void StopWith(SimServer server, string error)
    {
        new Listener(this, server).Raised(new(ServerEventKind.Fatal, error) { Code = new(EventAction.Stop, EventPhase.Issued) });
        server.Failure = null;
        Kill(server.Number);
    }

    // A server may reach the skip's entry while its state machine is still on its way to the command. It then names the setting.
    private bool TryFollowError(SimServer server, string reason)
    {
        if (Options.FatalCommand is null || reason.Split($"{server.Options.SkipSetting}=") is not [_, string rest])
        {
            return false;
        }

        RestartPast(server, rest.Split(", ")[0]);
        return true;
    }
}
