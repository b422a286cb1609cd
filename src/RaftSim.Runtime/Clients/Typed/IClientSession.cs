using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A <see cref="ClientSession"/> that is bound to the types of a typed state machine. <see cref="TypedClientExtensions"/> has its
/// commands. Thread-safe. <c>AddRaftStateMachine</c> registers one that reopens after it has expired.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
public interface IClientSession<out TMachine> : IAsyncDisposable
{
    /// <summary>The underlying session.</summary>
    ClientSession Untyped { get; }

    /// <summary>The state machine's serializer.</summary>
    RaftSerializer Serializer { get; }
}

internal sealed class TypedSession<TMachine>(ClientSession untyped, RaftSerializer serializer) : IClientSession<TMachine>
{
    public ClientSession Untyped => untyped;

    public RaftSerializer Serializer => serializer;

    public ValueTask DisposeAsync() => untyped.DisposeAsync();
}
