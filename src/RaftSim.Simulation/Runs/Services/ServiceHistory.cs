using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Services;

/// <summary>Records the commands that a world applies, and checks each against the user's invariants.</summary>
/// <param name="world">The world.</param>
/// <param name="requests">The request number of each command.</param>
/// <param name="invariants">The invariants.</param>
internal sealed class ServiceHistory(
    SimWorld world, Lookup<CommandId, ulong> requests, IReadOnlyList<ServiceInvariant> invariants) : IBuiltInChecker
{
    private readonly List<SimCommand> _commands = [];
    private readonly List<LogIndex> _indexes = [];
    private readonly List<(Duration At, string Text)> _notes = [];
    private LogIndex _lastWakeUp;

    /// <inheritdoc/>
    public string Name => "service";

    /// <summary>The commands, in the order of the log.</summary>
    public IReadOnlyList<SimCommand> Commands => _commands;

    /// <summary>The wake-ups of the state machine, and the log of the services with the stops of their servers.</summary>
    public IReadOnlyList<(Duration At, string Text)> Notes => _notes;

    /// <summary>The invariants.</summary>
    public IReadOnlyList<ServiceInvariant> Invariants => invariants;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.ServiceLogged += (server, line) => Note($"s{server} logs: {line}");
        listeners.Applying += (server, in entry) =>
        {
            if (entry.Index > _lastWakeUp && entry.Wakes(server.Apply!.Machine))
            {
                _lastWakeUp = entry.Index;
                Note("Wake");
            }
        };
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        if (world.Options.Services is not null)
        {
            Note($"s{server} stops");
        }
    }

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        int at = _indexes.BinarySearch(observation.Entry.Index);
        SimCommand command = at < 0 ? Add(~at, observation) : _commands[at];
        foreach (ServiceInvariant invariant in invariants)
        {
            if (ViolationOf(invariant, observation.Server, command, isFirst: at < 0) is { } violation)
            {
                throw new ViolationException(invariant.Name, violation);
            }
        }
    }

    private void Note(string text) => _notes.Add((world.Now, text));

    private SimCommand Add(int at, in AppliedObservation observation)
    {
        AppliedEntry entry = observation.Entry;
        SimCommand command = new()
        {
            Entry = entry with { Index = entry.Index + entry.RestoreIndexOffset, RestoreIndexOffset = 0 },
            Answer = observation.Result,
            AskedAt = world.Requests[(int)requests[entry.Command]].AskedAt.ToTimeSpan(),
            AppliedAt = world.Now.ToTimeSpan(),
            Restores = world.Restores,
        };
        _indexes.Insert(at, entry.Index);
        _commands.Insert(at, command);
        return command;
    }

    // An invariant may use the assertions of a test framework.
    private string? ViolationOf(ServiceInvariant invariant, int server, SimCommand command, bool isFirst)
    {
        try
        {
            return invariant.FindViolation(server, world.StateMachine(server), command, isFirst);
        }
        catch (Exception exception) when (exception is not (ViolationException or OutOfMemoryException))
        {
            return $"it threw on server {server} after {command}: {exception}";
        }
    }
}
