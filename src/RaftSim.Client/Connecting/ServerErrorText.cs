namespace RaftSim.Client;

/// <summary>
/// The fragments by which the client recognizes an error. Nomad and released RaftSim servers report an error as plain text, and
/// many errors share one status, so the text is the only contract.
/// </summary>
internal static class ServerErrorText
{
    /// <summary>Follows the name of a stopped server whose HTTP port is still served, as in <c>raftsim cluster</c>.</summary>
    public const string NotRunning = " is not running";

    public const string OutcomeUnknown = "outcome unknown";

    /// <summary>The request was not executed, and fails on every server until an operator has completed an upgrade.</summary>
    public const string AwaitsUpgrade = "until all servers are upgraded";

    /// <summary>Distinguishes a missing variable from an unknown route, which also has status 404.</summary>
    public const string VariableNotFound = "variable not found";

    /// <summary>The variable of a lock operation does not exist or has no lock.</summary>
    public const string LockNotFound = "variable doesn't ";

    /// <summary>Nomad's prefix for a bad request, which means nothing to a user.</summary>
    public const string BadRequestPrefix = "RPC Error:: 400,";

    /// <summary>Nomad's prefix for any error of a request that an agent has forwarded.</summary>
    public const string Forwarded = "rpc error";

    /// <summary>The errors that are the leader's decision, although they were <see cref="Forwarded"/>.</summary>
    public static string[] Rejections { get; } = ["RPC Error:: 4", LockNotFound];

    /// <summary>The errors with status 404.</summary>
    public static string[] NotFound { get; } =
        [VariableNotFound, LockNotFound, "ACL token not found", "ACL policy not found", "Invalid method"];

    /// <summary>The errors with status 500 or 503 whose request was not executed, unless they say "outcome unknown".</summary>
    public static string[] NotExecuted { get; } =
    [
        "No cluster leader", "Not ready to serve", "the query timed out", NotRunning, "failed to get conn",
        "keyring has not been initialized", "too many large request bodies", "leadership is being transferred",
        "the server is shutting down", "no servers", "No path to region",
    ];

    /// <summary>The other transient errors with status 500. The first is RaftSim's, the others Nomad's.</summary>
    public static string[] Interrupted { get; } =
    [
        OutcomeUnknown, "shutting down", "leadership", "not the leader", "EOF", "shutdown", "stream closed",
        "connection reset", "broken pipe", "timeout", "timed out", "deadline", "closed network connection",
    ];
}
