using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using static System.FormattableString;
using static RaftSim.Cli.Commands.Status.StatusAnswers;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Says what autopilot is doing or waiting for.</summary>
internal static partial class AutopilotPlans
{
    // Holds the place of a server's name, so that plans for several servers can be compared.
    private const string Place = "\0";

    /// <summary>Returns one sentence for all servers with the same plan; none without a health report.</summary>
    public static IReadOnlyList<string> Of(ClusterStatus status)
    {
        if (!status.IsChecked)
        {
            return [];
        }

        string[] plans =
        [
            .. status.Peers.Select(server => (Server: server, Plan: PlanFor(server, status)))
                .Where(static one => one.Plan is not ("" or "nothing to do"))
                .GroupBy(static one => Elapsed().Replace(one.Plan, ""), StringComparer.Ordinal)
                .Select(static group => Fill(group.First().Plan, StatusServer.NamesOf(group.Select(static one => one.Server))))
                .Prepend(TextOf(status.Answers.Explanation, "Problem")).Where(static plan => plan.Length > 0),
        ];
        return plans.Length > 0 ? plans : ["nothing to do"];
    }

    /// <summary>Describes the upgrade that is under way; null if all running servers have one version.</summary>
    public static string? UpgradeOf(ClusterStatus status)
    {
        string[] versions =
        [
            .. status.Peers.Where(static server => server.Version.Length > 0)
                .CountBy(static server => server.Version, StringComparer.Ordinal)
                .OrderBy(static version => version.Key, StringComparer.Ordinal)
                .Select(static version => Invariant($"{version.Value} on {version.Key}")),
        ];
        string? step = TextOf(status.Answers.Health, "Upgrade", "Status") switch
        {
            "await-new-voters" => "waits until there are enough new servers to replace the voters",
            "promoting" => "promotes the new servers",
            "demoting" => "demotes the old servers",
            "leader-transfer" => "moves leadership to a new server",
            "await-new-servers" => "waits for more new servers",
            "await-server-removal" => "waits for you to remove the old servers",
            _ => null,
        };
        if (step is not null)
        {
            return $"to {TextOf(status.Answers.Health, "Upgrade", "TargetVersion")}: autopilot {step}"
                + (versions.Length > 1 ? $" ({string.Join(", ", versions)})" : "");
        }

        return versions.Length > 1 ? $"the versions differ: {string.Join(", ", versions)}" : null;
    }

    private static string Fill(string plan, string names) => plan.Contains(Place, StringComparison.Ordinal)
        ? plan.Replace(Place, names, StringComparison.Ordinal)
        : $"{names} {plan}";

    private static string PlanFor(StatusServer server, ClusterStatus status)
    {
        if (status.Answers.Explanation is not { } explanation)
        {
            return Expected(server, status);
        }

        JsonObject? explained = Array.Find(
            ListIn(explanation, "Servers"), one => TextOf(one, "ID").Equals(server.Label.Id, StringComparison.Ordinal));
        string name = TextOf(explained, "Name") is { Length: > 0 } known ? known : server.Label.Id;
        return TextOf(explained, "Outlook").Replace($" {name}", $" {Place}", StringComparison.Ordinal);
    }

    // Nomad does not explain itself, but its plain rules follow from the settings.
    private static string Expected(StatusServer server, ClusterStatus status)
    {
        JsonObject? settings = status.Answers.Settings;
        _ = int.TryParse(TextOf(settings, "MinQuorum"), CultureInfo.InvariantCulture, out int least);
        return server switch
        {
            _ when settings is null => "",
            { IsDown: true } when TextOf(settings, "CleanupDeadServers") is "false" =>
                $"kept {Place}: dead server cleanup is off",
            { IsDown: true, IsVoter: true } when status.Voters <= least =>
                Invariant($"kept {Place}: fewer voters than MinQuorum {least} would remain"),
            { IsDown: true } => $"will remove {Place}, if enough voters remain",
            { Role: "non-voter" } when status.Answers.Health?["RedundancyZones"] is null =>
                $"may be promoted after {TextOf(settings, "ServerStabilizationTime")} of health",
            _ => "",
        };
    }

    [GeneratedRegex(@"healthy for \S+", RegexOptions.NonBacktracking)]
    private static partial Regex Elapsed();
}
