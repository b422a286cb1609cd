namespace RaftSim.DotNext;

/// <summary>
/// Prevents a node from campaigning while it is ineligible, and during a leadership transfer to another server.
/// </summary>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class StandbyController(Duration electionTimeout)
{
    // The term of the leader that requested standby, and when the request expires even if no new leader was elected.
    private (Term Term, MonoTime Until)? _request;

    /// <summary>Enters standby at the request of a leader.</summary>
    public void Begin(DotNextNode? node, Term term, MonoTime now)
    {
        _request = (term, now + (electionTimeout * 3));
        if (node is { IsStarted: true })
        {
            _ = node.SetStandByAsync(true);
        }
    }

    /// <summary>Puts the node into standby or takes it out, as needed.</summary>
    /// <param name="node">The running node.</param>
    /// <param name="leaderTerm">The current term if it has a leader.</param>
    /// <param name="mayCampaign">Whether the server is eligible to campaign, ignoring any transfer.</param>
    /// <param name="now">The current time.</param>
    public void Apply(DotNextNode node, Term? leaderTerm, bool mayCampaign, MonoTime now)
    {
        if (_request is var (term, until) && (now >= until || leaderTerm > term))
        {
            _request = null;
        }

        bool standby = _request is not null || !mayCampaign;
        if (standby != node.IsStandby)
        {
            _ = node.SetStandByAsync(standby);
        }
    }
}
