using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Gives the checks of a test the state of a typed state machine.</summary>
internal static class TypedState
{
    extension<TState, TCommand, TCommandResult, TQuery, TQueryResult>(
        TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult> prototype)
    {
        /// <summary>Returns a state. That of an upgraded version with other types is converted as by a snapshot.</summary>
        public TState StateOf(IStateMachine machine) => machine switch
        {
            TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult> typed => typed.CurrentState,
            SimpleStateMachine other => prototype.TypedSerializer.ReadState<TState>(other.SaveToBytes()),
            _ => throw new InvalidOperationException($"{machine.GetType().Name}: must derive from TypedStateMachine"),
        };

        /// <summary>Returns a condition on the state as one on state machines.</summary>
        public StateCondition ConditionOf(string name, Func<TState, bool> holds) => new(
            name,
            machine => holds(prototype.StateOf(machine)),
            machine => new StateExcerpt<TState>(prototype.TypedSerializer, holds).Describe(prototype.StateOf(machine)));
    }
}

/// <summary>A condition of the user.</summary>
/// <param name="Name">Its name in a report.</param>
/// <param name="Holds">Evaluates it.</param>
/// <param name="DescribeState">Shows the part of a state for which it is false.</param>
internal sealed record StateCondition(string Name, Func<IStateMachine, bool> Holds, Func<IStateMachine, string> DescribeState);

/// <summary>A condition that must come to hold on all servers, after the faults have ended.</summary>
internal sealed class EventualCondition
{
    /// <summary>Creates one. The default limit outlasts the longest backoff of a leader job.</summary>
    public EventualCondition(StateCondition condition, Duration? limit)
    {
        Condition = condition;
        Limit = limit ?? Duration.Seconds(60);
        Rule.RequireLength(Limit, nameof(limit));
    }

    public StateCondition Condition { get; }

    /// <summary>How long that may take.</summary>
    public Duration Limit { get; }

    /// <summary>Returns the first state machine for which it is false; <see langword="null"/> if there is none.</summary>
    public IStateMachine? FindFailing(IEnumerable<IStateMachine> machines) =>
        machines.FirstOrDefault(machine => !Condition.Holds(machine));

    public string DescribeFailure(IStateMachine machine) =>
        $"{Limit} after the faults have ended, the condition {Condition.Name} is still false for "
        + Condition.DescribeState(machine);
}
