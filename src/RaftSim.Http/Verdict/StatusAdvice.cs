using RaftSim.Cli.Processes;
using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Cli.Commands.Status.StatusServer;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Suggests the operator's next steps.</summary>
internal static class StatusAdvice
{
    /// <summary>Returns the suggestions, most urgent first; empty if no action is needed.</summary>
    public static IEnumerable<string> For(ClusterStatus status)
    {
        // The remedy for the most urgent reason replaces the guesses.
        IEnumerable<string> remedies = status.Remedies.Take(1).Concat(status.Diverged is [] ? [] : [DataRemedies.ForDivergence]);
        IEnumerable<string> steps = (status.Verdict, status.Responses.OwnReasons) switch
        {
            // A server that is started without the setting would only stop again.
            _ when status.Responses.PendingSkip is { } skip => remedies.Append(skip["Remedy"].Text),
            _ when status.Responses.NoLeaderCause is [var first, .. var rest] => [char.ToUpperInvariant(first) + rest],
            (StatusVerdict.NoLeader, []) => WithoutLeader(status, remedies),
            (StatusVerdict.NoLeader, _) => remedies,
            _ => remedies.Concat(WithLeader(status)),
        };
        return status.Responses.MissingPermission is { } permission
            ? steps.Append($"To see more, give -token or NOMAD_TOKEN a valid token with the permission {permission}.")
            : steps;
    }

    private static IEnumerable<string> WithoutLeader(ClusterStatus status, IEnumerable<string> remedies)
    {
        bool isOutside = status.Servers.Any(server => !server.IsPeer && server.Label.HasName(status.QueriedServer));
        if (isOutside || status.Responses.Peers is [])
        {
            return
            [
                "If the cluster is new, start its other servers, and query each with -address. Otherwise let this one join: "
                    + $"raftsim server join HOST:PORT{status.AddressOption}",
                .. remedies,
            ];
        }

        return
        [
            .. StartVoters(status),
            .. remedies,
            "If a server stops again, its log says why.",
            $"{status.QueriedServer} may be isolated or removed: check the network, and query the others with -address.",
            $"If addresses have changed, restart all servers with their data and all new addresses in {SettingNames.Peers}.",
            "Only if the quorum is permanently lost: raftsim help storage recover",
        ];
    }

    private static IEnumerable<string> StartVoters(ClusterStatus status)
    {
        StatusServer[] down = [.. status.Peers.Where(static server => server is { IsDown: true, Role: "voter" or "unknown" })];
        if (down.Length == 0 || status.WorkingVoters >= status.Quorum)
        {
            yield return "An election may be in progress: retry in a few seconds.";
            yield return $"If this lasts, start {DataRemedies.StoppedVoters}.";
        }
        else if (Array.FindAll(down, server => !status.Responses.Refuses(server.Label)) is [_, ..] stopped)
        {
            yield return $"Start whichever is stopped and has its data, unless a recovery has removed it: {NamesOf(stopped)}.";
        }
    }

    private static IEnumerable<string> WithLeader(ClusterStatus status)
    {
        if (Matching(static server => server.IsDown) is [var first, ..] down)
        {
            yield return $"Start or reconnect {NamesOf(down)}. To remove a server permanently: "
                + $"raftsim server force-leave {ProgramInfo.Quote(first.Name)}{status.AddressOption}";
        }

        if (Matching(static server => server.Health is "no-contact" or "lagging" or "unhealthy") is [_, ..] slow)
        {
            yield return $"Check the process, network and disk of {NamesOf(slow)}.";
        }

        if (status is { HasHealthReport: false, Responses.MissingPermission: null }
            || Matching(static server => server.Health is "unchecked") is not [])
        {
            yield return "Retry in a few seconds.";
        }

        // Autopilot reports a cluster as healthy as soon as it has removed the failed servers, even with too few voters left.
        if (status is { Verdict: StatusVerdict.Healthy, Voters: < 3, Responses.Reasons: [] }
            && Matching(static server => server.Role is "non-voter") is [])
        {
            // The responses do not say which servers a recovery has removed.
            bool wasRecovered =
                status.Responses.Health!.Servers.Any(static one => RecoveryTerms.FollowsRecovery(new(one.LastTerm)));
            yield return Matching(static server => server.Health is "removed") is [_, ..] removed && !wasRecovered
                ? $"To survive a failure, start {NamesOf(removed)} again, or add a server. One that was removed on purpose also "
                    + $"needs: raftsim server join HOST:PORT{status.AddressOption}"
                : "To survive a failure, add servers until three vote: start each with an empty data directory, and with "
                    + $"{SettingNames.SamePeersAndJoin}.";
        }

        // A recovered server has the remedy for two clusters.
        StatusServer[] Matching(Func<StatusServer, bool> predicate) =>
            [.. status.Servers.Where(server => !server.HasLaterRecovery && predicate(server))];
    }
}
