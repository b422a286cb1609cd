using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A <see cref="RaftClient"/> that is bound to the types of a typed state machine. <see cref="TypedClientExtensions"/> has its
/// commands, queries and sessions. Thread-safe. <c>AddRaftStateMachine</c> registers one.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
public interface IRaftClient<out TMachine>
{
    /// <summary>The underlying client, for backups and for waiting for an index.</summary>
    RaftClient Untyped { get; }

    /// <summary>The state machine's serializer.</summary>
    RaftSerializer Serializer { get; }

    /// <inheritdoc cref="RaftClient.WatchAsync(LogIndex, CancellationToken)"/>
    /// <typeparam name="TEvent">The exact type that the state machine publishes, not a derived type.</typeparam>
    IAsyncEnumerable<(IReadOnlyList<TEvent> Events, LogIndex Index)> WatchAsync<TEvent>(
        LogIndex after, CancellationToken cancellationToken = default);
}

internal sealed class TypedClient<TMachine>(RaftClient untyped, RaftSerializer serializer) : IRaftClient<TMachine>
{
    public RaftClient Untyped => untyped;

    public RaftSerializer Serializer => serializer;

    public IAsyncEnumerable<(IReadOnlyList<TEvent> Events, LogIndex Index)> WatchAsync<TEvent>(
        LogIndex after, CancellationToken cancellationToken = default) =>
        untyped.WatchAsync<TEvent>(after, serializer, cancellationToken);
}
