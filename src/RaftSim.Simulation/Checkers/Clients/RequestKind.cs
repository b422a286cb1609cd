using System.Collections.Immutable;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>A row of <see cref="RequestKinds"/>: one kind of request, and the checkers that validate its replies.</summary>
/// <param name="Name">The human-readable name.</param>
/// <param name="Request">The type of the requests.</param>
/// <param name="Result">The type of a reply that is not an error.</param>
/// <param name="CheckerNames">The names of the checkers.</param>
internal sealed record RequestKind(string Name, Type Request, Type Result, ImmutableArray<string> CheckerNames)
{
    /// <summary>Which requests of the type belong to this row. Default: all that no earlier row matches.</summary>
    public Func<ServerRequest, bool> When { get; init; } = static _ => true;

    /// <summary>
    /// The rejections that this row's checkers validate. <see cref="ReplyValidity"/> validates all other errors.
    /// </summary>
    public ImmutableArray<ServerErrorKind> Rejections { get; init; } = [];

    /// <summary>Whether the receiving server serves the request locally, without a leader.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Whether the request can change the cluster, so that its outcome can be unknown.</summary>
    public bool IsWrite { get; init; }
}
