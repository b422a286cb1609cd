using System.Text;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>The model of <see cref="SequentialModel.Of"/>.</summary>
/// <typeparam name="TState">The state of one key.</typeparam>
internal sealed class TextModel<TState>(
    TState initial,
    Func<TState, string, (TState State, string? Result)> command,
    Func<TState, string, string?>? query,
    Func<string, string?>? key) : ISequentialModel<TState, ClientRequest>
    where TState : notnull
{
    public TState Initial => initial;

    public bool Includes(ClientRequest operation) =>
        (query is not null || !operation.IsQuery) && (key is null || key(TextOf(operation.Payload)) is not null);

    public string ObjectOf(ClientRequest operation) => key?.Invoke(TextOf(operation.Payload)) ?? "";

    public bool IsReadOnly(ClientRequest operation) => operation.IsQuery;

    public bool TryApply(TState state, ClientRequest operation, out TState after)
    {
        (after, string? expected) = Apply(state, operation);
        return operation.Outcome == RequestOutcome.Unknown || expected is null
            || string.Equals(expected, TextOf(operation.Result), StringComparison.Ordinal);
    }

    public string? ExpectedResult(TState state, ClientRequest operation) =>
        Apply(state, operation).Result is { } result ? $"\"{result}\"" : null;

    private static string TextOf(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private (TState State, string? Result) Apply(TState state, ClientRequest operation) =>
        operation.IsQuery ? (state, query!(state, TextOf(operation.Payload))) : command(state, TextOf(operation.Payload));
}
