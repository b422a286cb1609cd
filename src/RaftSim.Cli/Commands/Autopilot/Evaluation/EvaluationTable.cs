using System.Text.Json;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>An autopilot function that <c>--table</c> can select for evaluation.</summary>
/// <param name="Name">The name of the table.</param>
/// <param name="Description">A short description for help and error messages.</param>
/// <param name="Evaluate">
/// Writes the result for an input as one JSON object. Returns a note for the user, or an empty string.
/// </param>
internal sealed record EvaluationTable(string Name, string Description, Func<JsonInput, Utf8JsonWriter, string> Evaluate)
{
    /// <summary>All tables.</summary>
    public static IReadOnlyList<EvaluationTable> All { get; } =
    [
        new("next-state", "the full autopilot state for the given inputs", StateEvaluator.NextState),
        new("stable-promoter", "which servers are promoted", PromotionEvaluator.StablePromoter),
        new("reconcile", "the promotions, demotions and leadership transfer of one round", RoundEvaluator.Reconcile),
        new("policy", "the changes that the full policy requires: zones, replicas, versions", PolicyEvaluator.Policy),
        new("prune-dead-servers", "which dead servers a round removes, and how", RoundEvaluator.PruneDeadServers),
        new("failure-tolerance", "how many voters may fail", StateEvaluator.FailureTolerance),
        new("voter-order", "in which order voters are listed", StateEvaluator.VoterOrder),
        new("is-healthy", "whether a server is healthy", StateEvaluator.IsHealthy),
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
