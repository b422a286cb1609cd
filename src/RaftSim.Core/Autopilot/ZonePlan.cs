namespace RaftSim.Autopilot;

/// <summary>Plans the suffrage in one redundancy zone: which server votes, and which ones are standbys.</summary>
internal sealed class ZonePlan
{
    private readonly string _name;
    private readonly IReadOnlyList<PolicyServer> _servers;
    private readonly PolicyServer? _voter;
    private readonly PolicyServer? _successor;

    /// <summary>Examines a zone. Its servers must be sorted by <see cref="AutopilotEngine.CompareVoters"/>.</summary>
    public ZonePlan(string name, IReadOnlyList<PolicyServer> servers)
    {
        _name = name;
        _servers = servers;
        PolicyServer[] voters = [.. servers.Where(static server => server.IsVoter && server.IsHealthy)];
        Standbys = new(servers.Where(static server => server.IsPromotable));

        // A voter that cannot apply still commits. Its standby gets the same command, and may be about to hang, too.
        _voter = voters.FirstOrDefault() ?? servers.FirstOrDefault(static server => server.IsVoter && server.IsOnlyApplyStalled);
        SurplusVoters = voters.Length > 1 ? voters[1..] : [];
        if (_voter is null && Standbys.TryDequeue(out PolicyServer? successor))
        {
            _successor = successor;
        }
    }

    /// <summary>Healthy voters beyond the first.</summary>
    public IReadOnlyList<PolicyServer> SurplusVoters { get; }

    /// <summary>The servers that could be promoted in addition to the zone's own voter, best first.</summary>
    public Queue<PolicyServer> Standbys { get; }

    /// <summary>Whether the zone has no voter that is healthy, or only cannot apply.</summary>
    public bool LacksHealthyVoter => _voter is null;

    /// <summary>
    /// Whether the zone has no healthy server, and either has a voter or cannot recover because none of its servers is alive. A
    /// zone that is only just joining is not lost.
    /// </summary>
    public bool IsLost => _voter is null && _servers.All(static server => !server.IsHealthy)
        && (_servers.Any(static server => server.IsVoter) || _servers.All(static server => !server.IsAlive));

    public void AddPromotion(List<SuffrageChange> changes)
    {
        if (_successor is not null)
        {
            changes.Add(new(_successor, new(ReasonCode.ZoneWithoutVoter, $"zone {_name} has no healthy voter")));
        }
    }

    /// <summary>
    /// Demotes the unhealthy voters if another server of the zone takes over. If dead servers are cleaned up, it also demotes
    /// voters of a lost zone that membership does not consider alive: the last server of a zone is never removed, but it must not
    /// count against the quorum either.
    /// </summary>
    public void DemoteDead(List<SuffrageChange> changes, bool cleansUpDead)
    {
        string replacement = (_voter ?? _successor)?.Name ?? "";
        foreach (PolicyServer server in _servers.Where(server => server.IsVoter && !server.IsHealthy && server.Id != _voter?.Id))
        {
            if (replacement.Length > 0)
            {
                changes.Add(new(server, new(ReasonCode.Unhealthy,
                    $"it is not healthy, and {replacement} is the voter of zone {_name}")));
            }
            else if (cleansUpDead && IsLost && !server.IsAlive)
            {
                changes.Add(new(server, new(ReasonCode.ZoneIsLost, $"zone {_name} is lost")));
            }
        }
    }
}
