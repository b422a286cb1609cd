using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>The version that each server runs, and that of its state machine, with their upgrades.</summary>
internal sealed class Versions(World world)
{
    // The state machine of the first server, until that server starts.
    private IStateMachine? _first;

    /// <summary>A state machine of the newest version, used only to read its properties and to validate commands.</summary>
    public IStateMachine Validator
    {
        get
        {
            field ??= world.Options.UpgradedStateMachine?.Invoke();
            if (field is null)
            {
                _first = world.Options.StateMachine();
                field = _first;
            }

            return field;
        }
    }

    /// <summary>Whether servers have run several versions.</summary>
    public bool IsUpgraded { get; set; }

    /// <summary>Creates the newest version of the state machine.</summary>
    public Func<IStateMachine> NewestMachine => world.Options.UpgradedStateMachine ?? world.Options.StateMachine;

    /// <inheritdoc cref="SimWorld.UpgradeStateMachine"/>
    public void UpgradeStateMachine(int server) => RestartWith(server, isUpgraded: true);

    /// <inheritdoc cref="SimWorld.DowngradeStateMachine"/>
    public void DowngradeStateMachine(int server) => RestartWith(server, isUpgraded: false);

    public IStateMachine StartMachine(SimServer server)
    {
        server.Code.Start();
        IStateMachine machine = server.Code.RunsNew ? NewestMachine() : (_first ?? world.Options.StateMachine());
        _first = null;
        return machine;
    }

    public ServerRequest WithRequiredVersion(SimServer target, ServerRequest request) =>
        world.Options.UpgradedStateMachine is not null && !target.Code.RunsNew && target.Apply is { } stage
            ? CommandValidation.WithRequiredVersion(request, stage.Machine, Validator)
            : request;

    // Handles a server that has stopped because its state machine is too old; returns false for any other cause. In a run, the
    // operator then upgrades it.
    public bool TryStopOutdated(SimServer server, string reason)
    {
        if (server.Node!.State.UsedVersion <= server.Apply!.Machine.CodeVersion)
        {
            return false;
        }

        // A server that was removed may still receive entries or a snapshot, and no leader knows the version of a cloned server.
        bool isMember = !world.IsClone(server.Number) && Array.TrueForAll(
            world.Servers, other => other.Status.Configuration.Contains(server.Node.Id) || !other.IsObserved);
        if (isMember && !server.Code.HasRunNew)
        {
            throw new ViolationException(
                CommandValidation.InvariantName, $"a version was used before server {server.Number} had it: {reason}");
        }

        world.Kill(server.Number);
        if (world.Processes.Supervisor is { } restart && world.Options.UpgradedStateMachine is not null)
        {
            server.Code.IsNewInstalled = true;
            restart(server.Number, null);
        }

        return true;
    }

    // Finishes an upgrade that has begun, because autopilot does not promote newer servers that are too few to take over.
    // Versions that are deliberately mixed stay mixed.
    public void FinishUpgrade()
    {
        if (!IsUpgraded)
        {
            return;
        }

        string newest = world.Servers[0].Options.Version;
        foreach (SimServer server in world.Servers)
        {
            string version = server.Options.Version;
            if (UpgradeVersion.Compare(UpgradeVersion.Parse(version), UpgradeVersion.Parse(newest)) > 0)
            {
                newest = version;
            }
        }

        foreach (SimServer server in world.Servers)
        {
            if (!string.Equals(server.Options.Version, newest, StringComparison.Ordinal))
            {
                server.Options = server.Options with { Version = newest };
                world.Kill(server.Number);
            }
        }
    }

    /// <summary>Shuts a server down, and restarts it with another version after a downtime.</summary>
    public void UpgradeInPlace(int server, string version, Duration down)
    {
        IsUpgraded = true;
        world.Servers[server].Options = world.Servers[server].Options with { Version = version };
        if (world.IsUp(server))
        {
            world.Processes.Shutdown(server, () => world.Processes.Supervisor!(server, down));
        }
        else
        {
            world.Processes.Supervisor!(server, down);
        }
    }

    private void RestartWith(int server, bool isUpgraded)
    {
        if (world.Options.UpgradedStateMachine is null)
        {
            throw new InvalidOperationException($"{nameof(SimOptions.UpgradedStateMachine)} is not set");
        }

        world.ServerOf(server).Code.IsNewInstalled = isUpgraded;
        world.Kill(server);
        world.Restart(server);
    }
}
