namespace RaftSim.Server;

/// <summary>
/// A typed state machine whose queries have different results. Each query implements <see cref="IQuery{TState, TResult}"/>.
/// </summary>
/// <typeparam name="TState">The whole state.</typeparam>
/// <typeparam name="TCommand">A command, or the base type of all commands.</typeparam>
/// <typeparam name="TCommandResult">The result of a command.</typeparam>
/// <typeparam name="TQuery">The base type of all queries.</typeparam>
public abstract class TypedStateMachine<TState, TCommand, TCommandResult, TQuery>
    : TypedStateMachine<TState, TCommand, TCommandResult, TQuery, object?>
{
    /// <inheritdoc/>
    protected TypedStateMachine(RaftSerializer serializer, TState state)
        : base(serializer, state) { }

    /// <inheritdoc/>
    protected TypedStateMachine(RaftSerializer serializer, TState state, bool strict)
        : base(serializer, state, strict) { }

    /// <inheritdoc/>
    protected sealed override object? Query(TQuery query) => query is IQuery declared
        ? declared.Execute(State)
        : throw new NotSupportedException($"{query?.GetType().Name} must implement IQuery<{typeof(TState).Name}, TResult>");
}
