using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// The trial connections between all servers, as one check has found them so far. Each direction of a pair needs its own, because
/// the two sides check different things. A server that makes no trials needs none.
/// </summary>
/// <remarks>
/// A pair never passes for lack of a trial, whether or not the check has asked for one. A trial to a server that makes trials
/// itself passes only if it has checked that server's identity. A server with a custom transport does not tell its identity.
/// </remarks>
internal sealed class ClusterTrials
{
    private readonly ClusterAvailability _servers;

    // The servers that vote or may be promoted, and are known to run. One that is down has a better reason than a failed trial.
    private readonly SortedSet<ServerId> _participants;

    public ClusterTrials(StopCheck check, AgentReply agent, ClusterAvailability servers)
    {
        _servers = servers;
        _participants =
        [
            .. from server in check.Raft.Servers
            where server.Suffrage == Suffrage.Voter || !IsReadReplica(server.Id)
            where servers[server.Id].Responds || check.Raft.Servers.Any(one => servers[one.Id].RoundTripTo(server.Id) is not null)
            select server.Id,
        ];

        // The stop rule predicts promotions from the same tags.
        bool IsReadReplica(ServerId id) =>
            check.Health?.Find(id) is { } known && ServerTraits.IsReadReplica(StopRule.WithLatestTags(known.Server, agent));
    }

    /// <summary>Whether any trial has yet to complete.</summary>
    public bool IsAnyPending => _participants.Any(server => PendingFrom(server).Any());

    /// <summary>Adds the trials that a server has yet to complete to a query for it.</summary>
    public AvailabilityQuery AddPending(ServerId server, AvailabilityQuery query) => query with
    {
        TrialPeers = [.. PendingFrom(server)], IdentityPeers = [.. PendingFrom(server).Where(TellsIdentity)],
    };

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

    private IEnumerable<ServerId> PendingFrom(ServerId server) =>
        _participants.Contains(server) ? _participants.Where(peer => IsPending(server, peer)) : [];

    // A trial lacks the identity if it began before the peer's first response to this check.
    private bool IsPending(ServerId server, ServerId peer) =>
        server != peer && _servers[server].MakesTrials && _servers[server].TrialTo(peer) switch
        {
            null => true,
            { HasFailed: false, ChecksIdentity: false } => TellsIdentity(peer),
            _ => false,
        };

    private bool TellsIdentity(ServerId server) => _servers[server].MakesTrials;
}
