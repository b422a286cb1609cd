using RaftSim.Autopilot;
using RaftSim.Cli.Api;
using RaftSim.Server;
using static System.FormattableString;

namespace RaftSim.Cli.Commands.Status;

/// <summary>The verdict on a cluster's health, and the numbers that it is based on.</summary>
internal sealed class ClusterStatus
{
    /// <summary>Evaluates the responses of one server.</summary>
    public ClusterStatus(ClusterResponses responses)
    {
        Responses = responses;
        Servers = new StatusServerClassifier(responses).List();
        Peers = [.. Servers.Where(static server => server.IsPeer)];
        HasHealthReport = responses.Health?.Servers.Count > 0;
        Verdict = (responses.Leader, Peers.Any(static server => server.IsFailing)) switch
        {
            ("", _) => StatusVerdict.NoLeader,
            (_, true) => StatusVerdict.Degraded,
            _ when responses.PendingSkip is not null || responses.RemovedServers.Count > 0 => StatusVerdict.Degraded,
            _ when responses.OwnReasonKind is "copy" or "refused" or "split" => StatusVerdict.Degraded,
            _ => HasHealthReport ? StatusVerdict.Healthy : StatusVerdict.Unknown,
        };
    }

    /// <summary>The responses of the queried server.</summary>
    public ClusterResponses Responses { get; }

    /// <summary>The option to append to a suggested command so that it reaches the same server; may be empty.</summary>
    public string AddressOption { get; init; } = "";

    /// <summary>The verdict.</summary>
    public StatusVerdict Verdict { get; }

    /// <summary>All servers, the failing ones first.</summary>
    public IReadOnlyList<StatusServer> Servers { get; }

    /// <summary>The servers in the Raft configuration.</summary>
    public IReadOnlyList<StatusServer> Peers { get; }

    /// <summary>Whether the leader has reported their health.</summary>
    public bool HasHealthReport { get; }

    /// <summary>The name of the leader; null for none.</summary>
    public string? Leader => Responses.Leader.Length > 0 ? NameAt(Responses.Leader) : null;

    /// <summary>The name of the queried server, or a generic description if the name is unknown.</summary>
    public string QueriedServer => Responses.Members?.ServerName is { Length: > 0 } name ? name : "the queried server";

    /// <summary>The number of voters; null if the token may not read which servers vote.</summary>
    public int? Voters => Peers.Count == 0 || Peers.Any(static server => server is { Role: "unknown", Health: not "unchecked" })
        ? null
        : Peers.Count(static server => server.IsVoter);

    /// <summary>The number of voters that make a majority.</summary>
    public int? Quorum => Voters is { } voters ? AutopilotEngine.Quorum(voters) : null;

    /// <summary>The number of voters that are healthy or, without a health report, alive.</summary>
    public int WorkingVoters => Peers.Count(static server => server is { IsVoter: true, Health: "healthy" or "alive" });

    /// <summary>How many more voters can fail; null without a health report.</summary>
    public int? FailureTolerance => HasHealthReport && Quorum is { } quorum ? Math.Max(0, WorkingVoters - quorum) : null;

    /// <summary>The servers whose state is reported as different.</summary>
    public StatusServer[] Diverged => [.. Peers.Where(static server => server.Divergence.Length > 0)];

    /// <summary>
    /// Why the queried server, or one that it refuses, is outside its cluster; then a pending skip, and each divergence.
    /// </summary>
    public IEnumerable<string> Reasons =>
        Recovered.Select(static server => RecoveryGuard.DescribeRecovered(server.Name, new(server.Label.Address)))
            .Union(Responses.Reasons.Select(static reason => reason["Message"].Text), StringComparer.Ordinal)
            .Concat(Responses.PendingSkip is { } skip ? [skip["Message"].Text] : [])
            .Concat(Diverged.Select(static server => $"{server.Name} has diverged: {server.Divergence}"));

    /// <summary>The remedies for servers outside their cluster, most urgent first.</summary>
    public IEnumerable<string> Remedies =>
        Recovered.Select(server => DataRemedies.ForTwoClusters(new(Responses.Leader), new(server.Label.Address)))
            .Concat(Responses.Reasons.Select(static reason => reason["Remedy"].Text));

    /// <summary>The verdict with its cause, in one sentence.</summary>
    public string Summary => Verdict switch
    {
        StatusVerdict.Healthy => $"Healthy: {Plural(Peers.Count, "server")}, {Plural(Voters ?? 0, "voter")}"
            + (FailureTolerance == 0 ? ", but no voter may fail" : ""),
        StatusVerdict.Degraded when Responses.OwnReasonKind is "copy" =>
            $"Degraded: {QueriedServer} has a running copy, and their writes may differ",
        StatusVerdict.Degraded when Responses.OwnReasonKind is "refused" =>
            $"Degraded: {QueriedServer} leads alone, and a server in its --join or --peers refuses it",
        StatusVerdict.Degraded when Responses.OwnReasonKind is "split" || Recovered.Any() =>
            "Degraded: the cluster has split, and the writes of its sides may differ",
        StatusVerdict.Degraded when Responses.PendingSkip is not null =>
            "Degraded: servers wait to skip a poison command, and apply nothing meanwhile",
        StatusVerdict.Degraded when Causes.Length == 0 =>
            $"Degraded: {Plural(Responses.RemovedServers.Count, "removed server")} still running",
        StatusVerdict.Degraded =>
            Invariant($"Degraded: {Peers.Count(static one => one.IsFailing)} of {Plural(Peers.Count, "server")} ")
            + $"not healthy ({Causes})",
        StatusVerdict.NoLeader => $"No leader: {NoLeaderReason}",
        _ => $"Unknown: {UnknownReason}",
    };

    /// <summary>Why there is no health report, although there is a leader.</summary>
    public string UnknownReason => Responses switch
    {
        { MissingPermission: not null } => "the token may not read the health of the servers",
        { Health: null } => "the leader did not report the health of the servers",
        _ => "the leader is new, and has not checked the servers yet",
    };

    private IEnumerable<StatusServer> Recovered => Peers.Where(server => server.HasLaterRecovery && Leader is not null);

    private string Causes => string.Join(", ", Peers.Where(static server => server.IsFailing)
        .CountBy(static server => server.Health, StringComparer.Ordinal)
        .Select(static one => Invariant($"{one.Value} {one.Key}")));

    private string NoLeaderReason => this switch
    {
        { Responses.Peers.Count: 0 } => $"{QueriedServer} is not part of a cluster",
        { Responses.OwnReasonKind: "removed" } => $"{QueriedServer} was removed from its cluster",
        { Responses.KnownLeader.Length: > 0 } => $"{NameAt(Responses.KnownLeader)} was the leader, but does not respond as one",
        { Responses.Members: not null, Quorum: { } quorum } when WorkingVoters < quorum =>
            Invariant(
                $"{QueriedServer} reaches {WorkingVoters} of {Plural(Voters ?? 0, "voter")}, and an election needs {quorum}"),
        _ => $"{QueriedServer} knows none",
    };

    private static string Plural(int number, string noun) => Invariant($"{number} {noun}{(number == 1 ? "" : "s")}");

    private string NameAt(string address) => Peers.FirstOrDefault(server => server.Label.HasAddress(address))?.Name ?? address;
}
