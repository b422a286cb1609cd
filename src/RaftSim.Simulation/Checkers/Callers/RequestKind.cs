using System.Collections.Immutable;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>A row of <see cref="RequestKinds"/>: requests with one meaning, and the checkers that judge their replies.</summary>
/// <param name="Name">The human-readable name.</param>
/// <param name="Request">The type of the requests.</param>
/// <param name="Result">The type of a reply that is not an error.</param>
/// <param name="Judges">The names of the checkers.</param>
internal sealed record RequestKind(string Name, Type Request, Type Result, ImmutableArray<string> Judges)
{
    /// <summary>Which requests of the type belong to this row. Default: all that no earlier row has taken.</summary>
    public Func<ServerRequest, bool> When { get; init; } = static _ => true;

    /// <summary>The refusals whose causes the judges know. <see cref="TrueAnswers"/> judges all other errors.</summary>
    public ImmutableArray<ServerErrorKind> Refusals { get; init; } = [];

    /// <summary>Whether the server that is asked answers without a leader.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Whether the request can change the cluster, so that its outcome can be unknown.</summary>
    public bool IsWrite { get; init; }
}
