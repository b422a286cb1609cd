using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>The client-facing interface of a server, used by the HTTP API, the CLI and applications.</summary>
public interface IOperator
{
    /// <summary>The server's name, without region.</summary>
    string Name { get; }

    /// <summary>The server's region.</summary>
    string Region { get; }

    /// <summary>
    /// Sends a request through this server, which forwards it to the leader if necessary. There is exactly one reply: a result or
    /// an <see cref="ErrorReply"/>. Cancellation ends the wait but not the request, so a write may still be applied.
    /// </summary>
    Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default);
}
