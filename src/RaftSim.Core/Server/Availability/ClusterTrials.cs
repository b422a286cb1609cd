using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// The trial connections between all servers, as one check has found them so far. Each direction of a pair needs its own, because
/// the two sides check different things. A server that makes no trials needs none.
/// </summary>
internal sealed class ClusterTrials
{
    private readonly ClusterAvailability _servers;

    // The servers that vote or may be promoted, and are known to run. One that is down has a better reason than a failed trial.
    private readonly SortedSet<ServerId> _participants;

    public ClusterTrials(StopCheck check, ClusterAvailability servers)
    {
        _servers = servers;
        _participants =
        [
            .. from server in check.Raft.Servers
            where server.Suffrage == Suffrage.Voter || check.Health?.ReadReplicas.Contains(server.Id) == false
            where servers[server.Id].Responds || check.Raft.Servers.Any(one => servers[one.Id].RoundTripTo(server.Id) is not null)
            select server.Id,
        ];
    }

    /// <summary>Whether any trial has yet to complete.</summary>
    public bool IsAnyPending => _participants.Any(server => PendingFrom(server).Any());

    /// <summary>Returns the servers to which a server has yet to complete a trial.</summary>
    public IEnumerable<ServerId> PendingFrom(ServerId server) => _participants.Where(peer => IsPending(server, peer));

    /// <summary>Whether no trial between two servers has failed or is pending.</summary>
    public bool HavePassed(ServerId one, ServerId other) =>
        !IsPending(one, other) && !IsPending(other, one) && FailureOf(one, other) is null && FailureOf(other, one) is null;

    /// <summary>Describes one failed pair, and the remedy; <see langword="null"/> if there is none.</summary>
    public string? DescribeFailure(IReadOnlyList<ServerId> servers, Func<ServerId, string> nameOf) => (
        from one in servers
        from other in servers
        where FailureOf(one, other) is not null
        select string.Join("; ", new[] { Describe(one, other, nameOf), Describe(other, one, nameOf) }.OfType<string>())
            + $"; {TrialResult.Remedy}").FirstOrDefault();

    /// <summary>Describes one pending trial among these servers; <see langword="null"/> if there is none.</summary>
    public string? DescribePending(IReadOnlyList<ServerId> servers, Func<ServerId, string> nameOf) => (
        from one in servers
        from other in servers
        where IsPending(one, other)
        select $"{nameOf(one)} has not completed a new connection to {nameOf(other)} in time; repeat the check").FirstOrDefault();

    private string? Describe(ServerId server, ServerId peer, Func<ServerId, string> nameOf) =>
        FailureOf(server, peer)?.DescribeFailure(nameOf(server), nameOf(peer));

    private TrialResult? FailureOf(ServerId server, ServerId peer) =>
        _servers[server].TrialTo(peer) is { HasFailed: true } trial ? trial : null;

    private bool IsPending(ServerId server, ServerId peer) =>
        server != peer && _servers[server].MakesTrials && _participants.Contains(server) && _participants.Contains(peer)
        && _servers[server].TrialTo(peer) is null;
}
