using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// Runs two versions of the user's state machine side by side.
public sealed partial class SimWorld
{
    /// <summary>Creates the newest version of the state machine.</summary>
    internal Func<IStateMachine> NewestMachine => Options.UpgradedStateMachine ?? Options.StateMachine;

    /// <summary>
    /// Kills a server if it is up, and starts it with <see cref="SimOptions.UpgradedStateMachine"/>. Throws
    /// <see cref="InvalidOperationException"/> if that option is not set.
    /// </summary>
    public void UpgradeStateMachine(int server) => RestartWith(server, isUpgraded: true);

    /// <summary>
    /// Undoes <see cref="UpgradeStateMachine"/>. If the cluster has used the newer version, the server stops when it learns that.
    /// </summary>
    public void DowngradeStateMachine(int server) => RestartWith(server, isUpgraded: false);

    private void RestartWith(int server, bool isUpgraded)
    {
        if (Options.UpgradedStateMachine is null)
        {
            throw new InvalidOperationException($"{nameof(SimOptions.UpgradedStateMachine)} is not set");
        }

        ServerOf(server).Code.IsNewInstalled = isUpgraded;
        Kill(server);
        Restart(server);
    }

    // Returns null for a server that runs today's release.
    private OldRelease? ReleaseOf(SimServer server) => Options.OldRelease is { } old && !server.Code.RunsNew ? old : null;

    // Upgrades the servers that still run an old release, because the cluster may no longer admit them.
    private void FinishRelease()
    {
        foreach (SimServer server in _servers.Where(server => ReleaseOf(server) is not null))
        {
            server.Code.IsNewInstalled = true;
            Kill(server.Number);
        }
    }

    private IStateMachine StartMachine(SimServer server)
    {
        server.Code.Start();
        IStateMachine machine = server.Code.RunsNew ? NewestMachine() : Options.StateMachine();
        Validator ??= Options.UpgradedStateMachine?.Invoke() ?? machine;
        return machine;
    }

    // An old version that accepts commands which it does not know can only be protected by the upgraded server that forwards
    // them. So such a command arrives as if it had come that way.
    private ServerRequest AsFromNewCode(SimServer asked, ServerRequest request) =>
        Options.UpgradedStateMachine is not null && request is ProposeRequest propose && !asked.Code.RunsNew
        && asked.Apply is { } stage && KnownCommands.Objection(stage.Machine, propose.Payload) is null
        && KnownCommands.Objection(Validator!, propose.Payload) is null
            ? propose with { RequiredVersion = Validator!.RequiredVersion(propose.Payload) }
            : request;

    // Handles a server that has stopped because its state machine is too old; returns false for any other cause. In a run, the
    // operator then upgrades it.
    private bool TryStopOutdated(SimServer server, string reason)
    {
        if (server.Node!.State.UsedVersion <= server.Apply!.Machine.CodeVersion)
        {
            return false;
        }

        // A server that was removed may still receive entries or a snapshot, and no leader knows the version of a copy.
        bool isMember = !IsCopy(server.Number) && Array.TrueForAll(
            _servers, other => other.Status.Configuration.Contains(server.Node.Id) || !other.IsObserved);
        if (isMember && !server.Code.HasRunNew)
        {
            throw new ViolationException(
                KnownCommands.Name, $"a version was used before server {server.Number} had it: {reason}");
        }

        Kill(server.Number);
        if (_injector is not null && Options.UpgradedStateMachine is not null)
        {
            server.Code.IsNewInstalled = true;
            _injector.RestartLater(server.Number);
        }

        return true;
    }
}
