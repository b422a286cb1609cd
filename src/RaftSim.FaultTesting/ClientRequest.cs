using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>What a client knows about its request.</summary>
public enum RequestOutcome
{
    /// <summary>There is no response yet, or the leader was lost: a command may have been applied, or may still be.</summary>
    Unknown,

    /// <summary>It was applied, and has a result.</summary>
    Succeeded,

    /// <summary>It was not applied, and never will be.</summary>
    Failed,
}

/// <summary>A command or query, with its outcome so far.</summary>
public sealed class ClientRequest
{
    internal ClientRequest(bool isQuery, ReadOnlyMemory<byte> payload)
    {
        IsQuery = isQuery;
        Payload = payload;
    }

    /// <summary>Whether it is a query.</summary>
    public bool IsQuery { get; }

    /// <summary>The command or query.</summary>
    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>The outcome.</summary>
    public RequestOutcome Outcome { get; internal init; }

    /// <summary>The state machine's result; empty unless it has succeeded.</summary>
    public ReadOnlyMemory<byte> Result { get; internal init; }

    /// <summary>Returns a command or query without an outcome; <see langword="null"/> for other requests.</summary>
    internal static ClientRequest? Of(ServerRequest request) => request switch
    {
        QueryRequest query => new(isQuery: true, query.Query),
        ProposeRequest command => new(isQuery: false, command.Payload),
        _ => null,
    };
}
