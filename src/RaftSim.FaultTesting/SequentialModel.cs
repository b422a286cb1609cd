using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>
/// What each operation of a service must return if operations run one at a time. A fault test checks that the concurrent history
/// of its clients is linearizable with respect to it.
/// </summary>
public abstract class SequentialModel
{
    private protected SequentialModel()
    {
    }

    /// <summary>Creates a model of operations and results in UTF-8 text. Its functions must not change their arguments.</summary>
    /// <typeparam name="TState">The state of one key. A type with value equality is checked faster.</typeparam>
    /// <param name="initial">The state before the first command.</param>
    /// <param name="command">Returns the state after a command, and its result; <see langword="null"/> accepts any.</param>
    /// <param name="query">Returns the result of a query in a state. Default: queries are not checked.</param>
    /// <param name="key">
    /// Returns the key that an operation affects; <see langword="null"/> leaves the operation out. Each key has its own state.
    /// Default: there is one state.
    /// </param>
    public static SequentialModel Of<TState>(
        TState initial,
        Func<TState, string, (TState State, string? Result)> command,
        Func<TState, string, string?>? query = null,
        Func<string, string?>? key = null)
        where TState : notnull
    {
        ArgumentNullException.ThrowIfNull(command);
        TextModel<TState> model = new(initial, command, query, key);
        return new LinearizabilityCheck<TState>(model) { Includes = model.Includes, ExpectedResult = model.ExpectedResult };
    }

    /// <summary>
    /// Creates a model that sees each operation with its result, for binary formats, and for results that it cannot predict,
    /// such as a log index. An operation with the outcome <see cref="RequestOutcome.Unknown"/> has no result.
    /// </summary>
    /// <typeparam name="TState">The state of one object.</typeparam>
    public static SequentialModel From<TState>(ISequentialModel<TState, ClientRequest> model)
        where TState : notnull =>
        new LinearizabilityCheck<TState>(model ?? throw new ArgumentNullException(nameof(model)));

    /// <summary>Throws <see cref="CheckFailedException"/> unless the history is known to be linearizable.</summary>
    internal abstract void Check(IReadOnlyList<HistoryEntry> history, IPayloadFormatter formatter);
}
