using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A consensus engine on which servers can run instead of the built-in one. See <see cref="RaftServerOptions.Engine"/>
/// and docs/EXTENDING.md.
/// </summary>
public interface IRaftEngine
{
    /// <summary>
    /// The engine's name: one word in lower case. A data folder records it, and opens only with the same engine.
    /// </summary>
    string Name { get; }

    /// <summary>
    /// Returns the settings that the engine does not support, one line each with the setting and the engine; empty if
    /// there is no problem. Settings with their default value are never a problem.
    /// </summary>
    IReadOnlyList<string> Problems(RaftServerOptions options);

    /// <summary>
    /// Opens the engine for one server. Nothing starts before <see cref="IConsensusEngine.Start"/>. Throws
    /// <see cref="ServerFailedException"/> when the folder cannot be used.
    /// </summary>
    IOpenEngine Open(EngineServices services);
}

/// <summary>The engine of one server, disposed when the server stops.</summary>
public interface IOpenEngine : IConsensusEngine, IAsyncDisposable;

/// <summary>The services of a server that its engine can use.</summary>
public sealed record EngineServices
{
    /// <summary>The server's name, for its log.</summary>
    public required string Name { get; init; }

    /// <summary>The Raft address of the server.</summary>
    public required ServerAddress Address { get; init; }

    /// <summary>
    /// A folder for the engine's own files, inside the data folder and locked with it. It does not exist before the
    /// first start. For a server without a data folder it is temporary.
    /// </summary>
    public required string Folder { get; init; }

    /// <summary>Carries the engine's protocol.</summary>
    public required IStreamTransport Transport { get; init; }

    /// <summary>The server's clock. Any thread may use it.</summary>
    public required Func<MonoTime> Clock { get; init; }

    /// <summary>Makes the server call its engine soon. Any thread may call this.</summary>
    public required Action Wake { get; init; }

    /// <summary>Stops the server with a reason, because it cannot continue. Any thread may call this.</summary>
    public required Action<Exception> Fail { get; init; }

    /// <summary>Creates loggers.</summary>
    public required ILoggerFactory Loggers { get; init; }
}
