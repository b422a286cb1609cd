using System.Text.RegularExpressions;
using RaftSim.Autopilot;
using static System.FormattableString;

namespace RaftSim.Http.Verdict;

/// <summary>Describes what autopilot is doing or waiting for.</summary>
internal static partial class AutopilotPlans
{
    // Stands in for the server name, so that the plans of several servers can be compared.
    private const string Placeholder = "\0";

    /// <summary>Returns one sentence per group of servers with the same plan; without a health report, only its cause.</summary>
    public static IReadOnlyList<string> Of(ClusterStatus status)
    {
        if (!status.HasHealthReport)
        {
            return status.Facts.Problem is "" ? [] : [status.Facts.Problem];
        }

        IEnumerable<string> serverPlans = status.Peers.Select(server => (Server: server, Plan: PlanFor(server, status)))
            .Where(static one => one.Plan is not ("" or ServerExplanation.NothingToDo))
            .GroupBy(static one => ElapsedPattern().Replace(one.Plan, ""), StringComparer.Ordinal)
            .Select(static group => Expand(group.First().Plan, StatusServer.NamesOf(group.Select(static one => one.Server))));
        string[] plans = [.. serverPlans.Prepend(status.Facts.Problem).Where(static plan => plan.Length > 0)];
        return plans.Length > 0 ? plans : [ServerExplanation.NothingToDo];
    }

    /// <summary>Returns one line per group of servers that have no vote for the same reason.</summary>
    public static IEnumerable<string> NonVotersOf(ClusterStatus status) => status.Peers
        .Where(static server => server.NonVoterReason.Length > 0)
        .GroupBy(static server => server.NonVoterReason, StringComparer.Ordinal)
        .Select(static group => $"{StatusServer.NamesOf(group)}: {group.Key}");

    /// <summary>Returns the leader's notes on its settings.</summary>
    public static IEnumerable<string> NotesOf(ClusterStatus status) => status.Facts.Notes
        .Select(note => note.Contains(": raftsim ", StringComparison.Ordinal) ? note + status.AddressOption : note);

    private static string Expand(string plan, string names) => plan.Contains(Placeholder, StringComparison.Ordinal)
        ? plan.Replace(Placeholder, names, StringComparison.Ordinal)
        : $"{names} {plan}";

    private static string PlanFor(StatusServer server, ClusterStatus status)
    {
        string name = server.Label.Name.Length > 0 ? server.Label.Node : server.Label.Id;
        return status.Facts.HasExplanation
            ? server.Outlook.Replace($" {name}", $" {Placeholder}", StringComparison.Ordinal)
            : InferPlan(server, status);
    }

    // Nomad has no explain endpoint, but its basic rules can be inferred from the settings.
    private static string InferPlan(StatusServer server, ClusterStatus status)
    {
        AutopilotConfig? settings = status.Facts.Settings;
        bool hasZones = status.Peers.Any(static peer => peer.Zone.Length > 0);
        return server switch
        {
            _ when settings is null => "",
            { IsDown: true } when !settings.CleanupDeadServers => $"kept {Placeholder}: dead server cleanup is off",
            { IsDown: true, IsVoter: true } when status.Voters is { } voters && (ulong)voters <= settings.MinQuorum =>
                Invariant($"kept {Placeholder}: fewer voters than MinQuorum {settings.MinQuorum} would remain"),
            { IsDown: true } => $"will remove {Placeholder}, if enough voters remain",
            { Role: StatusRole.NonVoter } when !hasZones =>
                $"may be promoted after {settings.ServerStabilizationTime} of health",
            _ => "",
        };
    }

    [GeneratedRegex(@"healthy for \S+", RegexOptions.NonBacktracking)]
    private static partial Regex ElapsedPattern();
}
