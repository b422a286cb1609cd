using RaftSim.Server;

namespace RaftSim.Simulation.Services;

/// <summary>Checks the commands of one world against a user-defined invariant.</summary>
/// <param name="name">The name of the invariant.</param>
internal abstract class ServiceInvariant(string name)
{
    /// <summary>The name of the invariant.</summary>
    public string Name => name;

    /// <summary>Whether the invariant was evaluated at least once.</summary>
    public bool HasChecked { get; protected set; }

    /// <summary>Checks a command that a server has just applied. Returns a description of the violation, or null.</summary>
    /// <param name="server">The number of the server.</param>
    /// <param name="machine">Its state machine.</param>
    /// <param name="command">The command.</param>
    /// <param name="isFirst">Whether no server has applied it before.</param>
    public abstract string? FindViolation(int server, IStateMachine machine, SimCommand command, bool isFirst);
}

/// <summary>An invariant on the state of every server after every command.</summary>
/// <typeparam name="TMachine">The state machines that it applies to.</typeparam>
internal sealed class StateInvariant<TMachine>(string name, Func<TMachine, AppliedEntry, bool> holds) : ServiceInvariant(name)
{
    /// <inheritdoc cref="StateCondition.DescribeState"/>
    public Func<IStateMachine, string>? DescribeState { get; init; }

    /// <inheritdoc/>
    public override string? FindViolation(int server, IStateMachine machine, SimCommand command, bool isFirst)
    {
        HasChecked |= machine is TMachine;
        return machine is TMachine typed && !holds(typed, command.Entry)
            ? $"it does not hold on server {server} after {command}"
                + (DescribeState is null ? "" : $", for {DescribeState(machine)}")
            : null;
    }
}

/// <summary>An invariant on each pair of successive commands with the same key.</summary>
internal sealed class OrderInvariant(string name, Func<SimCommand, string?> keyOf, Func<SimCommand, SimCommand, bool> holds)
    : ServiceInvariant(name)
{
    private readonly SortedDictionary<string, SimCommand> _last = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    public override string? FindViolation(int server, IStateMachine machine, SimCommand command, bool isFirst)
    {
        if (!isFirst || keyOf(command) is not { } key)
        {
            return null;
        }

        SimCommand? earlier = _last.GetValueOrDefault(key);
        _last[key] = command;
        HasChecked |= earlier is not null;
        return earlier is null || holds(earlier, command) ? null : $"it does not hold for {earlier} and then {command}";
    }
}
