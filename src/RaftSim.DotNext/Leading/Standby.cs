namespace RaftSim.DotNext;

/// <summary>Keeps a node from campaigning: while it may not, and while leadership is transferred to another server.</summary>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class Standby(Duration electionTimeout)
{
    // The term of the leader that has asked for it, and the time at which that ends even if no server has taken over.
    private (Term Term, MonoTime Until)? _request;

    /// <summary>Stands by at the request of a leader.</summary>
    public void Begin(DotNextNode? node, Term term, MonoTime now)
    {
        _request = (term, now + (electionTimeout * 3));
        if (node is { IsStarted: true })
        {
            _ = node.SetStandByAsync(true);
        }
    }

    /// <summary>Puts the node into standby or takes it out, as needed.</summary>
    /// <param name="node">The node, which has started.</param>
    /// <param name="ledTerm">The present term if it has a leader.</param>
    /// <param name="mayCampaign">Whether the server may campaign apart from a transfer.</param>
    /// <param name="now">The time.</param>
    public void Apply(DotNextNode node, Term? ledTerm, bool mayCampaign, MonoTime now)
    {
        if (_request is var (term, until) && (now >= until || ledTerm > term))
        {
            _request = null;
        }

        bool standsBy = _request is not null || !mayCampaign;
        if (standsBy != node.StandsBy)
        {
            _ = node.SetStandByAsync(standsBy);
        }
    }
}
