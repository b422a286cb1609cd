using System.Text.RegularExpressions;
using RaftSim.Autopilot;
using RaftSim.Client;
using static System.FormattableString;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Describes what autopilot is doing or waiting for.</summary>
internal static partial class AutopilotPlans
{
    // Stands in for the server name, so that the plans of several servers can be compared.
    private const string Placeholder = "\0";

    /// <summary>Returns one sentence per group of servers with the same plan; empty without a health report.</summary>
    public static IReadOnlyList<string> Of(ClusterStatus status)
    {
        if (!status.HasHealthReport)
        {
            return [];
        }

        IEnumerable<string> serverPlans = status.Peers.Select(server => (Server: server, Plan: PlanFor(server, status)))
            .Where(static one => one.Plan is not ("" or ServerExplanation.NothingToDo))
            .GroupBy(static one => ElapsedPattern().Replace(one.Plan, ""), StringComparer.Ordinal)
            .Select(static group => Expand(group.First().Plan, StatusServer.NamesOf(group.Select(static one => one.Server))));
        string problem = status.Responses.Explanation?["Problem"].Text ?? "";
        string[] plans = [.. serverPlans.Prepend(problem).Where(static plan => plan.Length > 0)];
        return plans.Length > 0 ? plans : ["nothing to do"];
    }

    /// <summary>Returns one line per group of servers that have no vote for the same reason.</summary>
    public static IEnumerable<string> NonVotersOf(ClusterStatus status) => status.Peers
        .Where(static server => server.NonVoterReason.Length > 0)
        .GroupBy(static server => server.NonVoterReason, StringComparer.Ordinal)
        .Select(static group => $"{StatusServer.NamesOf(group)}: {group.Key}");

    /// <summary>Returns the leader's notes on its settings.</summary>
    public static IEnumerable<string> NotesOf(ClusterStatus status) => (status.Responses.Explanation?["Notes"].Strings ?? [])
        .Select(note => note.Contains(": raftsim ", StringComparison.Ordinal) ? note + status.AddressOption : note);

    /// <summary>Describes the upgrade in progress; null if all running servers have the same version.</summary>
    public static string? UpgradeOf(ClusterStatus status)
    {
        string[] versions =
        [
            .. status.Peers.Where(static server => server.Version.Length > 0)
                .CountBy(static server => server.Version, StringComparer.Ordinal)
                .OrderBy(static version => UpgradeVersion.Parse(version.Key),
                    Comparer<UpgradeVersion>.Create(UpgradeVersion.Compare))
                .Select(static version => Invariant($"{version.Value} on {version.Key}")),
        ];
        bool mayBeRollback =
            NotesOf(status).Any(static note => note.Contains(AutopilotNotes.RollbackCommand, StringComparison.Ordinal));
        string? step = status.Responses.Health?.Json["Upgrade"]["Status"].Text switch
        {
            "await-new-voters" => "waits until there are enough new servers to replace the voters",
            "promoting" => "promotes the new servers",
            "demoting" => "demotes the old servers",
            "leader-transfer" => "moves leadership to a new server",
            "await-new-servers" or "await-server-removal" when mayBeRollback => "gives the older newcomers no vote",
            "await-new-servers" => "waits for more new servers",
            "await-server-removal" => "waits for you to remove the old servers",
            _ => null,
        };
        if (step is not null)
        {
            return $"to {status.Responses.Health!.Json["Upgrade"]["TargetVersion"].Text}: autopilot {step}"
                + (versions.Length > 1 ? $" ({string.Join(", ", versions)})" : "");
        }

        return versions.Length > 1 ? $"the versions differ: {string.Join(", ", versions)}" : null;
    }

    private static string Expand(string plan, string names) => plan.Contains(Placeholder, StringComparison.Ordinal)
        ? plan.Replace(Placeholder, names, StringComparison.Ordinal)
        : $"{names} {plan}";

    private static string PlanFor(StatusServer server, ClusterStatus status)
    {
        if (status.Responses.Explanation is null)
        {
            return InferPlan(server, status);
        }

        JsonFields explained = status.Responses.ExplanationOf(server.Label.Id);
        string name = explained["Name"].Text is { Length: > 0 } known ? known : server.Label.Id;
        return explained["Outlook"].Text.Replace($" {name}", $" {Placeholder}", StringComparison.Ordinal);
    }

    // Nomad has no explain endpoint, but its basic rules can be inferred from the settings.
    private static string InferPlan(StatusServer server, ClusterStatus status)
    {
        AutopilotConfiguration? settings = status.Responses.Settings;
        bool hasZones = status.Responses.Health is { } health && health.Json["RedundancyZones"].Exists;
        return server switch
        {
            _ when settings is null => "",
            { IsDown: true } when !settings.CleanupDeadServers => $"kept {Placeholder}: dead server cleanup is off",
            { IsDown: true, IsVoter: true } when status.Voters is { } voters && (ulong)voters <= settings.MinQuorum =>
                Invariant($"kept {Placeholder}: fewer voters than MinQuorum {settings.MinQuorum} would remain"),
            { IsDown: true } => $"will remove {Placeholder}, if enough voters remain",
            { Role: "non-voter" } when !hasZones =>
                $"may be promoted after {Duration.FromTimeSpan(settings.ServerStabilizationTime)} of health",
            _ => "",
        };
    }

    [GeneratedRegex(@"healthy for \S+", RegexOptions.NonBacktracking)]
    private static partial Regex ElapsedPattern();
}
