using System.Text.Json;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>An autopilot function that <c>--table</c> can select for evaluation.</summary>
/// <param name="Name">The name of the table.</param>
/// <param name="What">A short description for help and error messages.</param>
/// <param name="Answer">
/// Writes the result for an input as one JSON object. Returns a note for the user, or an empty string.
/// </param>
internal sealed record EvaluationTable(string Name, string What, Func<Given, Utf8JsonWriter, string> Answer)
{
    /// <summary>All tables.</summary>
    public static IReadOnlyList<EvaluationTable> All { get; } =
    [
        new("next-state", "the full autopilot state for the given inputs", StateAnswers.NextState),
        new("stable-promoter", "which servers are promoted", PromotionAnswers.StablePromoter),
        new("reconcile", "the promotions, demotions and leadership transfer of one round", RoundAnswers.Reconcile),
        new("policy", "the changes that the full policy requires: zones, replicas, versions", PolicyAnswers.Policy),
        new("prune-dead-servers", "which dead servers a round removes, and how", RoundAnswers.PruneDeadServers),
        new("failure-tolerance", "how many voters may fail", StateAnswers.FailureTolerance),
        new("voter-order", "in which order voters are listed", StateAnswers.VoterOrder),
        new("is-healthy", "whether a server is healthy", StateAnswers.IsHealthy),
    ];

    /// <summary>The names of all tables, for help and error messages.</summary>
    public static string Names => string.Join(", ", All.Select(table => table.Name));

    /// <summary>Finds a table by its name.</summary>
    public static EvaluationTable Find(string? name)
    {
        if (name is null)
        {
            throw new UsageException($"--table: must be given; the tables are {Names}");
        }

        return All.FirstOrDefault(table => string.Equals(table.Name, name, StringComparison.Ordinal))
            ?? throw new UsageException($"--table \"{name}\": must be one of {Names}");
    }
}
