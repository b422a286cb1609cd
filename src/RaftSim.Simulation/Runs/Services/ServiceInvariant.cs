using RaftSim.Server;

namespace RaftSim.Simulation.Services;

/// <summary>Judges the commands of one world by a rule of the user.</summary>
/// <param name="name">The name of the rule.</param>
internal abstract class ServiceInvariant(string name)
{
    /// <summary>The name of the rule.</summary>
    public string Name => name;

    /// <summary>Whether the rule was applied to anything.</summary>
    public bool HasJudged { get; protected set; }

    /// <summary>Handles a command that a server has just applied. Returns how it breaks the rule, or null.</summary>
    /// <param name="server">The number of the server.</param>
    /// <param name="machine">Its state machine.</param>
    /// <param name="command">The command.</param>
    /// <param name="isFirst">Whether no server has applied it before.</param>
    public abstract string? Breach(int server, IStateMachine machine, SimCommand command, bool isFirst);
}

/// <summary>A rule for the state of every server after every command.</summary>
/// <typeparam name="TMachine">The state machines that it applies to.</typeparam>
internal sealed class StateInvariant<TMachine>(string name, Func<TMachine, AppliedEntry, bool> holds) : ServiceInvariant(name)
{
    /// <inheritdoc/>
    public override string? Breach(int server, IStateMachine machine, SimCommand command, bool isFirst)
    {
        HasJudged |= machine is TMachine;
        return machine is TMachine own && !holds(own, command.Entry)
            ? $"it does not hold on server {server} after {command}"
            : null;
    }
}

/// <summary>A rule for every two successive commands with the same key.</summary>
internal sealed class OrderInvariant(string name, Func<SimCommand, string?> keyOf, Func<SimCommand, SimCommand, bool> holds)
    : ServiceInvariant(name)
{
    private readonly SortedDictionary<string, SimCommand> _last = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    public override string? Breach(int server, IStateMachine machine, SimCommand command, bool isFirst)
    {
        if (!isFirst || keyOf(command) is not { } key)
        {
            return null;
        }

        SimCommand? earlier = _last.GetValueOrDefault(key);
        _last[key] = command;
        HasJudged |= earlier is not null;
        return earlier is null || holds(earlier, command) ? null : $"it does not hold for {earlier} and then {command}";
    }
}
