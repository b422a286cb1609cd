using RaftSim.Autopilot;
using RaftSim.Server;
using static System.FormattableString;
using static RaftSim.Server.MembershipReasonKind;

namespace RaftSim.Http.Verdict;

/// <summary>
/// The verdict on a cluster's health, and the numbers that it is based on: a pure function of the facts. Both
/// <c>raftsim status</c> and the web UI show it.
/// </summary>
internal sealed class ClusterStatus
{
    /// <summary>Evaluates what one server knows.</summary>
    public ClusterStatus(ClusterFacts facts)
    {
        Facts = facts;
        Servers = new StatusServerClassifier(facts).List();
        Peers = [.. Servers.Where(static server => server.IsPeer)];
        HasHealthReport = facts.Servers.Any(static server => server.Health is not null);
        Verdict = (facts.Leader, Peers.Any(static server => server.IsFailing)) switch
        {
            ("", _) => StatusVerdict.NoLeader,
            (_, true) => StatusVerdict.Degraded,
            _ when facts.PendingSkip is not null || facts.RemovedServers.Count > 0 => StatusVerdict.Degraded,
            _ when facts.OwnReasonKind is Copy or Refused or Split => StatusVerdict.Degraded,
            _ => HasHealthReport ? StatusVerdict.Healthy : StatusVerdict.Unknown,
        };
    }

    /// <summary>What the queried server knows.</summary>
    public ClusterFacts Facts { get; }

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
    public string? Leader => Facts.Leader.Length > 0 ? NameAt(Facts.Leader) : null;

    /// <summary>The name of the queried server, or a generic description if the name is unknown.</summary>
    public string QueriedServer => Facts.QueriedServer.Length > 0 ? Facts.QueriedServer : "the queried server";

    /// <summary>The number of voters; null if the token may not read which servers vote.</summary>
    public int? Voters => Peers.Count == 0
        || Peers.Any(static server => server is { Role: StatusRole.Unknown, Health: not StatusHealth.Unchecked })
        ? null
        : Peers.Count(static server => server.IsVoter);

    /// <summary>The number of voters that make a majority.</summary>
    public int? Quorum => Voters is { } voters ? AutopilotEngine.Quorum(voters) : null;

    /// <summary>The number of voters that are healthy or, without a health report, alive.</summary>
    public int WorkingVoters =>
        Peers.Count(static server => server is { IsVoter: true, Health: StatusHealth.Healthy or StatusHealth.Alive });

    /// <summary>How many more voters can fail; null without a health report.</summary>
    public int? FailureTolerance => HasHealthReport && Quorum is { } quorum ? Math.Max(0, WorkingVoters - quorum) : null;

    /// <summary>How many voters are healthy, and how many are needed; null without a health report.</summary>
    public string? VoterSummary => FailureTolerance is { } tolerance
        ? Invariant($"{WorkingVoters} of {Voters} healthy, {Quorum} needed: failure tolerance {tolerance}")
        : null;

    /// <summary>Whether a server has the log of a recovery that the leader has missed.</summary>
    public bool HasMissedRecovery => Recovered.Any();

    /// <summary>The servers whose state is reported as different.</summary>
    public StatusServer[] Diverged => [.. Peers.Where(static server => server.Divergence.Length > 0)];

    /// <summary>The running servers that apply no entries, except those that are known to wait for a skip.</summary>
    public StatusServer[] Hung => [.. Peers.Where(static server => server.Health is StatusHealth.CannotApply)];

    /// <summary>
    /// Why the queried server, or one that it refuses, is outside its cluster; then a pending skip, each server that cannot
    /// apply, and each divergence.
    /// </summary>
    public IEnumerable<string> Reasons =>
        Recovered.Select(static server => RecoveryGuard.DescribeRecovered(server.Name, new(server.Label.Address)))
            .Union(MembershipReasons.Select(static reason => reason.Message), StringComparer.Ordinal)
            .Concat(Facts.PendingSkip is { } skip ? [skip.Message] : [])
            .Concat(Hung.Select(static server => $"{server.Name} cannot apply: {server.ApplyStall}"))
            .Concat(Diverged.Select(static server => $"{server.Name} has diverged: {server.Divergence}"));

    /// <summary>The remedies for servers outside their cluster, most urgent first.</summary>
    public IEnumerable<string> Remedies =>
        Recovered.Select(server => DataRemedies.ForTwoClusters(new(Facts.Leader), new(server.Label.Address)))
            .Concat(MembershipReasons.Select(static reason => reason.Remedy));

    /// <summary>The verdict with its cause, in one sentence.</summary>
    public string Summary => Verdict switch
    {
        StatusVerdict.Healthy => $"Healthy: {Plural(Peers.Count, "server")}, {Plural(Voters ?? 0, "voter")}"
            + (FailureTolerance == 0 ? ", but no voter may fail" : ""),
        StatusVerdict.Degraded when Facts.OwnReasonKind is Copy =>
            $"Degraded: {QueriedServer} has a running copy, and their writes may differ",
        StatusVerdict.Degraded when Facts.OwnReasonKind is Refused =>
            $"Degraded: {QueriedServer} leads alone, and a server in its --join or --peers refuses it",
        StatusVerdict.Degraded when Facts.OwnReasonKind is Split || HasMissedRecovery =>
            "Degraded: the cluster has split, and the writes of its sides may differ",
        StatusVerdict.Degraded when Facts.PendingSkip is not null =>
            "Degraded: servers wait to skip a failed command, and apply nothing meanwhile",
        StatusVerdict.Degraded when Causes.Length == 0 =>
            $"Degraded: {Plural(Facts.RemovedServers.Count, "removed server")} still running",
        StatusVerdict.Degraded =>
            Invariant($"Degraded: {Peers.Count(static one => one.IsFailing)} of {Plural(Peers.Count, "server")} ")
            + $"not healthy ({Causes})",
        StatusVerdict.NoLeader => $"No leader: {NoLeaderReason}",
        _ => $"Unknown: {UnknownReason}",
    };

    /// <summary>Why there is no health report, although there is a leader.</summary>
    public string UnknownReason => Facts switch
    {
        { MissingPermission: not null } => "the token may not read the health of the servers",
        { IsLeaderNew: true } => "the leader is new, and has not checked the servers yet",
        _ => "the leader did not report the health of the servers",
    };

    // Why the queried server is outside its cluster. Without that, why it or the leader refuses others.
    private MembershipReason[] MembershipReasons =>
        Facts.OwnReasons is [_, ..] own ? own : [.. Facts.RemovedServers, .. Facts.Reasons];

    private IEnumerable<StatusServer> Recovered => Peers.Where(server => server.HasLaterRecovery && Leader is not null);

    private string Causes => string.Join(", ", Peers.Where(static server => server.IsFailing)
        .CountBy(static server => server.Health)
        .Select(static one => Invariant($"{one.Value} {one.Key.ToWord()}")));

    private string NoLeaderReason => this switch
    {
        { Facts.HasEmptyConfiguration: true } => $"{QueriedServer} is not part of a cluster",
        { Facts.OwnReasonKind: Removed } => $"{QueriedServer} was removed from its cluster",
        { Facts.KnownLeader.Length: > 0 } => $"{NameAt(Facts.KnownLeader)} was the leader, but does not respond as one",
        { Quorum: { } quorum } when WorkingVoters < quorum && Facts.Servers.Any(static one => one.MemberStatus is not null) =>
            Invariant(
                $"{QueriedServer} reaches {WorkingVoters} of {Plural(Voters ?? 0, "voter")}, and an election needs {quorum}"),
        _ => $"{QueriedServer} knows none",
    };

    /// <summary>Whether the queried server considers a server alive.</summary>
    public bool IsAlive(StatusServer server) =>
        Facts.Servers.Any(one => one.Label == server.Label && one.MemberStatus is "alive");

    /// <summary>Returns a number with its noun.</summary>
    public static string Plural(int number, string noun) => Invariant($"{number} {noun}{(number == 1 ? "" : "s")}");

    private string NameAt(string address) => Peers.FirstOrDefault(server => server.Label.HasAddress(address))?.Name ?? address;
}
