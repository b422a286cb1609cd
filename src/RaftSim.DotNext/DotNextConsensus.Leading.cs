using System.Diagnostics.CodeAnalysis;
using RaftSim.Raft;

namespace RaftSim.DotNext;

// Leadership, and the work of a leader: proposals, reads and transfers.
internal sealed partial class DotNextConsensus
{
    // The payload of an entry that only proves that a leader has committed one.
    private static readonly byte[] _noop = [0];

    private Leadership? _leadership;
    private MonoTime? _ledAt;

    // The term of the leader that has asked this server to stand by, and the time at which that ends without a new leader.
    private (Term Term, MonoTime Until)? _standBy;

    /// <inheritdoc/>
    public bool HasCommittedThisTerm => Leads && _leadership.HasCommitted;

    /// <inheritdoc/>
    public ServerId TransferTarget => _leadership is { Transfer: var (target, until) } && _now < until ? target : default;

    // Until the first configuration is in the log, DotNext's leader does not lead for the server.
    [MemberNotNullWhen(true, nameof(_leadership))]
    private bool Leads => _leadership is not null && _settledIndex > _firstIndex;

    /// <inheritdoc/>
    public ProposeOutcome Propose(ReadOnlySpan<Proposal> batch, MonoTime now)
    {
        if (!MayPropose(out ProposeOutcome rejected))
        {
            return rejected;
        }

        LogIndex first = default;
        foreach (ref readonly Proposal proposal in batch)
        {
            LogIndex index = Append(EntryKind.Command, proposal.Payload);
            if (index == LogIndex.Zero)
            {
                return new(ProposeResult.NotLeader, default, Term, Leader);
            }

            first = first == LogIndex.Zero ? index : first;
        }

        return new(ProposeResult.Accepted, first, Term, default);
    }

    /// <inheritdoc/>
    public ProposeResult RequestRead(ulong context, MonoTime now)
    {
        if (!Leads)
        {
            return ProposeResult.NotLeader;
        }

        if (!HasCommittedThisTerm)
        {
            return ProposeResult.NoCommitThisTerm;
        }

        _leadership.AddRead(context);
        return ProposeResult.Accepted;
    }

    /// <inheritdoc/>
    public ProposeOutcome TransferLeadership(ServerId? target, MonoTime now)
    {
        if (!Leads)
        {
            return new(ProposeResult.NotLeader, default, Term, Leader);
        }

        if (!TransferTarget.IsNone)
        {
            return new(ProposeResult.TransferInProgress, default, Term, TransferTarget);
        }

        ServerId to = target ?? FindSuccessor();
        if (to.IsNone || !Configuration.Contains(to))
        {
            return new(to.IsNone ? ProposeResult.NoSuccessor : ProposeResult.UnknownServer, default, Term, to);
        }

        if (to == _start.Id)
        {
            return new(ProposeResult.NoChange, default, Term, to);
        }

        if (!Configuration.IsVoter(to))
        {
            return new(ProposeResult.TargetNonVoter, default, Term, to);
        }

        _leadership.Transfer = (to, _now + _options.ElectionTimeout);
        _leadership.HasYielded = false;
        YieldIfDue();
        return new(ProposeResult.Accepted, default, Term, to);
    }

    // Source: dissertation §3.10. The target needs the whole log first, because no server with more entries votes for it.
    private void YieldIfDue()
    {
        ServerId to = TransferTarget;
        if (!Leads || _leadership.HasYielded || !Configuration.TryFind(to, out ConfiguredServer target)
            || !(ContactOf(target)?.Match >= _node!.Log.LastEntryIndex))
        {
            return;
        }

        // DotNext cannot name a successor, so all other servers stand by and only the target campaigns.
        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (server.Id != to && server.Id != _start.Id)
            {
                _messages.Add(new() { Kind = RaftMessageKind.StandBy, From = _start.Id, To = server.Id, Term = Term });
            }
        }

        _leadership.Transfer = (to, _now + (_options.ElectionTimeout * 2));
        _leadership.HasYielded = true;
        StandBy(Term);
    }

    private bool MayPropose(out ProposeOutcome rejected)
    {
        ProposeResult result = ProposeResult.Accepted;
        if (!Leads)
        {
            result = ProposeResult.NotLeader;
        }
        else if (!TransferTarget.IsNone)
        {
            result = ProposeResult.TransferInProgress;
        }

        rejected = new(result, default, Term, result == ProposeResult.NotLeader ? Leader : TransferTarget);
        return result == ProposeResult.Accepted;
    }

    // The server finds its entries by index and term. So they must not go into a later term in which it leads again unnoticed.
    private LogIndex Append(EntryKind kind, ReadOnlyMemory<byte> payload) =>
        new((ulong)_node!.Append(kind, payload, _leadership!.Term));

    // Reads the state of DotNext's node. A node that leads has committed an entry of its term, but the servers do not
    // see DotNext's own entries. The entry appended here shows it to all of them.
    private void Look()
    {
        if (_node is not { Name: not null } node)
        {
            return;
        }

        long term = node.Term;
        bool leads;
        try
        {
            leads = node.LeadsIn(term);
        }
        catch (Exception e)
        {
            _services.Fail(e);
            return;
        }

        Term = new((ulong)term);
        if (!leads)
        {
            _leadership = null;
        }
        else if (_leadership?.Term != Term)
        {
            _leadership = new Leadership(Term);
            Append(EntryKind.Noop, _noop);
        }

        if (Leads && Leader != _start.Id)
        {
            // The others learn of this leader by its calls.
            _beatAt = _now;
        }

        _ledAt = Leads ? _now : _ledAt;
        Leader = Leads ? _start.Id : FindLeader(node);
    }

    // DotNext knows its leader earlier than the leader's own server does, which would drop forwarded writes until then. The
    // call also names a leader that was added after the configuration that this server knows.
    private ServerId FindLeader(DotNextNode node) =>
        _leaderCall is var (caller, term, at) && term == Term && (node.HasLeader || _now - at <= _options.ElectionTimeout)
            ? caller
            : default;

    // The node hears the leader on threads of its own, possibly later than the time of this call.
    private MonoTime? LeaderContact() =>
        _node?.HeardLeaderAt is { } heard && !(heard < _ledAt) && !Leads ? MonoTime.Min(heard, _now) : _ledAt;

    // Standing by ends after a while, even if the server that asked for it has failed.
    private void StandBy(Term term)
    {
        _standBy = (term, _now + (_options.ElectionTimeout * 3));
        if (_node is { IsStarted: true })
        {
            _ = _node.SetStandByAsync(true);
        }
    }

    private void FollowStandBy(DotNextNode node)
    {
        if (_standBy is var (term, until) && (_now >= until || (Term > term && !Leader.IsNone)))
        {
            _standBy = null;
        }

        bool standsBy = _standBy is not null || (_leadership is null && !MayCampaign(node));
        if (standsBy != node.StandsBy)
        {
            _ = node.SetStandByAsync(standsBy);
        }
    }

    // Returns the voter with the longest log among those that answer.
    private ServerId FindSuccessor()
    {
        (ServerId Id, long Match) best = (default, -1);
        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && ContactOf(server) is { AnsweredAt: { } answered } contact
                && _now - answered <= _options.ElectionTimeout && contact.Match > best.Match)
            {
                best = (server.Id, contact.Match);
            }
        }

        return best.Id;
    }
}
