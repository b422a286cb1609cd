namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the order of autopilot's steps: promotions come before demotions, except that one unhealthy voter of an odd number
/// of voters is demoted first; unhealthy voters are demoted before healthy ones; and leadership is transferred last, to a
/// server that remains a voter. A voter with a higher priority may get it at any time.
/// Source: docs/reference/AUTOPILOT.md, "Rules" and "Upgrade migration".
/// </summary>
/// <param name="model">The reference model of autopilot.</param>
internal sealed class AutopilotStepOrder(AutopilotModel model) : IAutopilotStepChecker
{
    /// <inheritdoc/>
    public string Name => "steps-in-order";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is not { Kind: not AutopilotStepKind.Removal } step)
        {
            return;
        }

        HasJudged = true;
        step.Require(Name, (view, subject) =>
        {
            bool isOdd = view.Voters.Length % 2 == 1;
            bool isOlderWithoutZone = subject.Zone.Length == 0 && view.IsOlder(subject) && !subject.IsReadReplica;
            bool outranksLeader = view.Leader is { } leader && subject.Priority > leader.Priority;
            string? error = step.Kind switch
            {
                AutopilotStepKind.Promotion => isOdd && step.BeginsRound ? ExpectedChange.UnhealthyVoter(view) : null,
                AutopilotStepKind.Demotion when !subject.IsHealthy => isOdd ? null : ExpectedChange.MissingVoter(view),
                AutopilotStepKind.Demotion when isOlderWithoutZone =>
                    ExpectedChange.MissingVoter(view) ?? ExpectedChange.UnhealthyVoter(view) ?? UnhealthyOlder(view),
                AutopilotStepKind.Demotion => ExpectedChange.MissingVoter(view) ?? ExpectedChange.UnhealthyVoter(view),
                _ when outranksLeader && subject is { IsVoter: true, IsReadReplica: false } => null,
                _ => TransferError(view, subject) ?? ExpectedChange.MissingVoter(view),
            };
            return error is null ? null : $"although {error}";
        });
    }

    // Autopilot never demotes the leader, which may be unhealthy because of its disk.
    private static string? UnhealthyOlder(ModelCluster view) =>
        view.IsAboveMinQuorum && Array.Find(view.Older, one => one.IsUnhealthyVoter && one != view.Leader) is { } older
            ? $"{older.Id} is unhealthy and still votes"
            : null;

    private static string? TransferError(ModelCluster view, ModelMember successor)
    {
        if (!successor.IsHealthyVoter || successor.IsReadReplica)
        {
            return "that server is not eligible to lead";
        }

        if (view.Leader is not { IsReadReplica: false } leader)
        {
            return null;
        }

        if (!view.IsOlder(leader) || view.IsOlder(successor) || !successor.HasVersion)
        {
            return "that server runs no newer version";
        }

        if (!view.MayTakeOver)
        {
            return "the newer servers are too few to take over";
        }

        return view.MayTransfer ? null : "other older servers still vote";
    }
}
