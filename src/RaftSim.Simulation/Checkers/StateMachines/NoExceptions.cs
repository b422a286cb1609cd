namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that Apply never throws. A server would undo the command and go on, so a test would otherwise pass over the bug.
/// </summary>
internal sealed class NoExceptions : IBuiltInChecker
{
    /// <inheritdoc/>
    public string Name => SimEventLoop.NothingThrows;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.ApplyThrew +=
        static (server, entry, cause) => throw MachineReplica.Threw($"the state machine of server {server.Number}", entry, cause);
}
