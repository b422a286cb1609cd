using RaftSim.Raft;

namespace RaftSim.DotNext;

// DotNext has no leadership transfer, and a node refuses votes for an election timeout after it has heard from a leader. A node
// that was just created votes at once. So in a fast transfer each voter replaces its node: the target with one that has a short
// election timeout, and the others with one in standby. For Raft that is a restart, and no read relies on a lease. In a slow
// transfer the others only enter standby, and the target campaigns when its usual timeout expires.

/// <summary>Decides whether and how soon a node campaigns. Used only by the server loop.</summary>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class StandbyController(Duration electionTimeout)
{
    /// <summary>The round of a <see cref="RaftMessageKind.StandBy"/> message for a fast transfer.</summary>
    public const ulong FastRound = 1;

    private readonly List<RaftMessage> _messages = [];

    // The term of the leader that requested standby, and when the request expires even if no new leader was elected.
    private (Term Term, MonoTime Until)? _request;

    // Set while the node has the short timeout. From then on it keeps that only for as long as it leads.
    private MonoTime? _successorUntil;

    /// <summary>Makes a leader step down for the recipient of a request to campaign, and asks the others to stand by.</summary>
    public void Yield(DotNextNode node, Configuration configuration, in RaftMessage timeoutNow, bool isFast, MonoTime now)
    {
        if (isFast)
        {
            _messages.Add(timeoutNow);
        }

        foreach (ConfiguredServer server in configuration.Servers)
        {
            if (server.Id != timeoutNow.From && server.Id != timeoutNow.To)
            {
                _messages.Add(timeoutNow with { Kind = RaftMessageKind.StandBy, To = server.Id, Round = isFast ? FastRound : 0 });
            }
        }

        Begin(node, timeoutNow.Term, isFast, now);
    }

    /// <summary>
    /// Adds the messages of <see cref="Yield"/> to a list, once the leader's node is replaced. One of its heartbeats could
    /// otherwise follow them, and make the voters refuse the successor.
    /// </summary>
    public void TakeMessages(DotNextNode? node, List<RaftMessage> messages)
    {
        if (_messages.Count > 0 && node is { IsStarted: true })
        {
            messages.AddRange(_messages);
            _messages.Clear();
        }
    }

    /// <summary>Enters standby at the request of a leader. For a fast transfer, the node also becomes ready to vote.</summary>
    public void Begin(DotNextNode? node, Term term, bool isFast, MonoTime now)
    {
        _request = (term, now + (electionTimeout * 3));
        if (node is not { IsStarted: true, Name: { } name } || !node.Members.List.Contains(name))
        {
            return;
        }

        if (isFast)
        {
            _successorUntil = null;
            node.Start(name, StartRole.StandBy);
        }
        else
        {
            _ = node.SetStandByAsync(true);
        }
    }

    /// <summary>Makes a running node campaign soon, at the request of a leader.</summary>
    public void Succeed(DotNextNode node, MonoTime now)
    {
        _request = null;
        _successorUntil = now + electionTimeout;
        node.Start(node.Name!, StartRole.Successor);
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
        if (now >= _successorUntil && node.ElectedToken.IsCancellationRequested)
        {
            _successorUntil = null;
            node.Start(node.Name!, standby ? StartRole.StandBy : StartRole.Member);
        }
        else if (standby != node.IsStandby)
        {
            _ = node.SetStandByAsync(standby);
        }
    }
}
