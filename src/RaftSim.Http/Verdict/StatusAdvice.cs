using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using static System.FormattableString;
using static RaftSim.Http.Verdict.StatusServer;

namespace RaftSim.Http.Verdict;

/// <summary>Suggests the operator's next steps, and says how urgent they are.</summary>
internal static class StatusAdvice
{
    private const string RetryAfterElection = "An election may be in progress: retry in a few seconds.";
    private const string BringDataBack =
        "If this server had data, as on a volume that is not mounted, bring that back: raftsim help missing-data";

    // An election takes about a second, which is no reason to alert an operator.
    private static readonly Duration _electionMax = Duration.Seconds(5);

    // Such a server withholds its reasons, which would name a voter without data.
    private static readonly string[] _withoutTokenCheck =
    [
        "A voter that runs without its data, as on a volume that is not mounted, cannot vote: raftsim help missing-data",
        "This server cannot check your token without a leader. To see more, restart it with a management token in --acl-file.",
    ];

    /// <summary>Returns the suggestions, most urgent first; empty if no action is needed.</summary>
    public static IEnumerable<string> For(ClusterStatus status)
    {
        // The remedy for the most urgent reason replaces the guesses.
        IEnumerable<string> remedies = status.Remedies.Take(1).Concat(status.Diverged is [] ? [] : [DataRemedies.ForDivergence])
            .Concat(status.Hung is [] ? [] : [DataRemedies.ForApplyStall]);
        IEnumerable<string> steps = (status.Verdict, status.Facts.OwnReasons) switch
        {
            // A server that is started without the setting would only stop again.
            _ when status.Facts.PendingSkip is { } skip => remedies.Append(skip.Remedy),
            _ when status.Facts.NoLeaderCause is [var first, .. var rest] => [char.ToUpperInvariant(first) + rest],
            _ when IsElecting(status) => remedies.Prepend(RetryAfterElection),
            (StatusVerdict.NoLeader, []) => WithoutLeader(status, remedies),
            (StatusVerdict.NoLeader, _) => remedies,
            _ => remedies.Concat(WithLeader(status)),
        };
        return status.Facts.MissingPermission is { } permission
            ? steps.Append($"To see more, give -token or NOMAD_TOKEN a valid token with the permission {permission}.")
            : steps;
    }

    /// <summary>Returns how soon the operator must act. It is never <see cref="Urgency.None"/> while there is a step.</summary>
    public static Urgency UrgencyOf(ClusterStatus status) => status switch
    {
        { Facts.OwnReasonKind: MembershipReasonKind.Removed } => Urgency.AskAnother,
        { Facts.OwnReasonKind: MembershipReasonKind.Copy or MembershipReasonKind.Refused or MembershipReasonKind.Split }
            or { HasMissedRecovery: true } or { Facts.PendingSkip: not null } or { Diverged: [_, ..] }
            or { Hung: [_, ..] } => Urgency.Now,
        { Facts.HasEmptyConfiguration: true } => Urgency.NoCluster,
        { Verdict: StatusVerdict.NoLeader } when IsOutside(status) => Urgency.AskAnother,
        { Verdict: StatusVerdict.NoLeader } => IsElecting(status) ? Urgency.Wait : Urgency.Now,

        // The leader is about to step down.
        _ when status.Peers.Count(static server => server is { IsVoter: true, IsDown: false }) < status.Quorum => Urgency.Now,
        { Verdict: StatusVerdict.Unknown } => Urgency.Wait,
        { Verdict: StatusVerdict.Healthy, Voters: 1 } => Urgency.NoRedundancy,
        { FailureTolerance: 0 } => Urgency.Soon,
        { Verdict: StatusVerdict.Healthy, Facts: { Notes: [], Problem: "" } } when !For(status).Any() => Urgency.None,
        _ => Urgency.Later,
    };

    /// <summary>Returns the remedies that come before the stop of any server, which may have the only correct state.</summary>
    public static IEnumerable<string> PrecautionsFor(ClusterStatus status) =>
        new[] { status.Facts.PendingSkip?.Remedy, status.Diverged is [] ? null : DataRemedies.ForDivergence }.OfType<string>();

    private static bool IsOutside(ClusterStatus status) =>
        status.Servers.Any(server => !server.IsPeer && server.Label.HasName(status.QueriedServer));

    private static bool IsElecting(ClusterStatus status) => status is { Verdict: StatusVerdict.NoLeader, Facts.OwnReasons: [] }
        && status.Facts.LeaderlessFor < _electionMax && status.WorkingVoters >= status.Quorum && !IsOutside(status);

    private static IEnumerable<string> WithoutLeader(ClusterStatus status, IEnumerable<string> remedies)
    {
        if (IsOutside(status) || status.Facts.HasEmptyConfiguration)
        {
            return
            [
                .. status.Facts.HasEmptyConfiguration ? [BringDataBack] : Array.Empty<string>(),
                "If the cluster is new, start its other servers, and query each with -address. Otherwise let this one join: "
                    + $"raftsim server join HOST:PORT{status.AddressOption}",
                .. remedies,
            ];
        }

        return
        [
            .. StartVoters(status),
            .. remedies,
            .. status.Facts.IsTokenUnchecked ? _withoutTokenCheck : [],
            "If a server stops again, its log says why.",
            $"Check the network, and query the others with -address, because {status.QueriedServer} may be isolated or removed.",
            $"If addresses have changed, restart all servers with their data and all new addresses in {SettingNames.Peers}.",
            "Only if the quorum is permanently lost: raftsim help lost-quorum",
        ];
    }

    private static IEnumerable<string> StartVoters(ClusterStatus status)
    {
        StatusServer[] down =
            [.. status.Peers.Where(static server => server is { IsDown: true, Role: StatusRole.Voter or StatusRole.Unknown })];
        if (down.Length == 0 || status.WorkingVoters >= status.Quorum)
        {
            yield return RetryAfterElection;
            yield return $"If this lasts, start {DataRemedies.StoppedVoters}.";
        }
        else if (Array.FindAll(down, server => !status.Facts.Refuses(server.Label)) is [_, ..] stopped)
        {
            yield return $"Start whichever is stopped and has its data, unless a recovery has removed it: {NamesOf(stopped)}.";
        }
    }

    private static IEnumerable<string> WithLeader(ClusterStatus status)
    {
        if (Matching(static server => server.IsDown) is [var first, ..] down)
        {
            yield return $"Start or reconnect {NamesOf(down)}. To remove a server permanently: "
                + $"raftsim server force-leave {ShellArgument.Quote(first.Name)}{status.AddressOption}";
        }

        foreach (string step in ForRunningServers(status, Matching(static server => server.IsFailing)))
        {
            yield return step;
        }

        if (status is { HasHealthReport: false, Facts.MissingPermission: null }
            || Matching(static server => server.Health is StatusHealth.Unchecked) is not [])
        {
            yield return "Retry in a few seconds.";
        }

        // Autopilot reports a cluster as healthy as soon as it has removed the failed servers, even with too few voters left.
        if (status is { Verdict: StatusVerdict.Healthy, Voters: < 3, Facts.Reasons: [] }
            && Matching(static server => server.Role is StatusRole.NonVoter) is [])
        {
            // The facts do not say which servers a recovery has removed.
            bool wasRecovered = status.Facts.Servers
                .Any(static one => one.Health is { } health && RecoveryTerms.FollowsRecovery(new(health.LastTerm)));
            yield return Matching(static server => server.Health is StatusHealth.Removed) is [_, ..] removed && !wasRecovered
                ? $"To survive a failure, start {NamesOf(removed)} again, or add a server. One that was removed on purpose also "
                    + $"needs: raftsim server join HOST:PORT{status.AddressOption}"
                : "To survive a failure, add servers until three vote: start each with an empty data directory, and with "
                    + $"{SettingNames.SamePeersAndJoin}.";
        }

        // While there is a reason, such as a divergence, an old server may have the only correct state.
        if (!status.Reasons.Any() && new UpgradeProgress(status).NextStep is { } upgrade)
        {
            yield return upgrade;
        }

        // A recovered server has the remedy for two clusters.
        StatusServer[] Matching(Func<StatusServer, bool> predicate) =>
            [.. status.Servers.Where(server => !server.HasLaterRecovery && predicate(server))];
    }

    private static IEnumerable<string> ForRunningServers(ClusterStatus status, StatusServer[] failing)
    {
        // A server that has heard from the leader within the default threshold is not slow.
        Duration usual = AutopilotConfig.Default.LastContactThreshold;
        StatusServer[] timely =
            Array.FindAll(failing, server => server.Health is StatusHealth.NoContact && server.LastContact <= usual);
        if (timely is not [])
        {
            yield return $"LastContactThreshold {status.Facts.Settings?.LastContactThreshold} is too short for "
                + $"{NamesOf(timely)}. To restore its default: raftsim operator autopilot set-config "
                + $"-last-contact-threshold={usual}{status.AddressOption}";
        }

        StatusServer[] slow =
            [.. failing.Except(timely).Where(static one => one.Health is StatusHealth.NoContact or StatusHealth.Unhealthy)];
        if (slow is not [])
        {
            yield return $"Check the process, network and disk of {NamesOf(slow)}.";
        }

        if (Array.FindAll(failing, static server => server.Health is StatusHealth.Lagging) is [_, ..] lagging)
        {
            yield return $"Let {NamesOf(lagging)} catch up. If that does not happen, check the network and disk, or raise "
                + Invariant($"MaxTrailingLogs from {status.Facts.Settings?.MaxTrailingLogs}.");
        }
    }
}
