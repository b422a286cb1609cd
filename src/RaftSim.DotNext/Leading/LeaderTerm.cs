using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// A leader's state and operations for one term. It is discarded when leadership is lost, so it cannot affect a later term.
/// Used only by the server loop.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="committed">The committed configuration.</param>
/// <param name="term">The term.</param>
/// <param name="start">The identity and the settings of this server.</param>
/// <param name="electedAt">The current time.</param>
internal sealed class LeaderTerm(
    DotNextNode node, CommittedConfiguration committed, Term term, ConsensusStart start, MonoTime electedAt)
{
    // Connecting, a pre-vote and a vote take five round trips, and the target has its short timeout for one election timeout.
    private const int FastTransferDivisor = 8;

    private static readonly Duration _warningInterval = Duration.Seconds(60);

    private readonly ServerOptions _options = start.Options;

    // The transfer's target, its deadline, and whether standby requests were sent to the other servers.
    private (ServerId Target, MonoTime Until, bool HasYielded) _transfer;
    private MonoTime _transferBeganAt;
    private MonoTime? _diskHangsSince;
    private MonoTime _warnAt;

    /// <summary>The term.</summary>
    public Term Term => term;

    /// <summary>Whether an entry of this term, and therefore every earlier entry, has been delivered to the server.</summary>
    public bool HasCommitted { get; set; }

    /// <summary>The pending linearizable reads.</summary>
    public PendingReads Reads { get; } = new(node.Replicators);

    /// <summary>Detects the reasons to step down.</summary>
    public LeaderMonitor Monitor { get; } = new(node, committed, start.Options.ElectionTimeout, electedAt);

    /// <summary>The membership changes of this term.</summary>
    public MembershipChanges Membership { get; } = new(node, committed, term, start.Options);

    /// <summary>The latest configuration, committed or not.</summary>
    public Configuration Configuration => Membership.Proposed?.Configuration ?? committed.Current.Configuration;

    /// <summary>Returns the target of the transfer in progress; the default if there is none.</summary>
    public ServerId TransferTargetAt(MonoTime now) => now < _transfer.Until ? _transfer.Target : default;

    /// <summary>Appends commands, unless too many entries are not applied yet.</summary>
    public ProposeOutcome Propose(ReadOnlySpan<Proposal> batch, LogIndex applied)
    {
        if (Membership.IsChangingMembers)
        {
            return new(ProposeResult.ChangePending, default, term, default);
        }

        // DotNext's internal entries never reach the server, so they count as applied once it has applied all others.
        long appliedIndex = applied >= node.Log.ServerCommit ? node.Log.LastCommittedEntryIndex : (long)applied.Value;
        long unapplied = node.Log.LastEntryIndex - appliedIndex;
        if (unapplied + batch.Length > _options.UncommittedEntriesMax && !batch[0].BypassesLimits)
        {
            return new(ProposeResult.Busy, default, term, start.Id);
        }

        LogIndex first = node.Append(EntryKind.Command, batch, term);
        return first == LogIndex.Zero
            ? new(ProposeResult.NotLeader, default, term, start.Id)
            : new(ProposeResult.Accepted, first, term, default);
    }

    /// <inheritdoc cref="IConsensus.TransferLeadership"/>
    public ProposeOutcome BeginTransfer(ServerId? target, MonoTime now)
    {
        if (TransferTargetAt(now) is { IsNone: false } current)
        {
            return new(ProposeResult.TransferInProgress, default, term, current);
        }

        ServerId to = target ?? FindTransferTarget(now);
        ProposeResult result = to switch
        {
            { IsNone: true } => ProposeResult.NoSuccessor,
            _ when !Configuration.Contains(to) => ProposeResult.UnknownServer,
            _ when to == start.Id => ProposeResult.NoChange,
            _ when !Configuration.IsVoter(to) => ProposeResult.TargetNonVoter,
            _ => ProposeResult.Accepted,
        };
        if (result == ProposeResult.Accepted)
        {
            _transfer = (to, now + _options.ElectionTimeout, false);
            _transferBeganAt = now;
            node.ScheduleRound();
        }

        return new(result, default, term, to);
    }

    /// <summary>
    /// Returns true once per transfer, when the target has responded and has caught up with the whole log. Before that, it may be
    /// dead, or servers with longer logs would not vote for it (dissertation §3.10).
    /// </summary>
    public bool TryStepDown(MonoTime now)
    {
        if (_transfer.HasYielded || Membership.IsChangingMembers
            || !Configuration.TryFind(TransferTargetAt(now), out ConfiguredServer target)
            || ProgressOfCandidate(target) is not { RespondedAt: { } respondedAt } progress)
        {
            return false;
        }

        if (respondedAt <= _transferBeganAt || progress.Match < node.Log.LastEntryIndex)
        {
            return false;
        }

        _transfer = (target.Id, now + (_options.ElectionTimeout * 2), true);
        return true;
    }

    /// <summary>Whether all voters could vote in time for a fast transfer.</summary>
    public bool AllowsFastTransfer =>
        !node.Replicators.InUse.Any(member => member.LatencyMin > _options.ElectionTimeout / FastTransferDivisor);

    /// <summary>
    /// Resigns without a quorum. Transfers the leadership away from a disk that hangs, or resigns if that fails. Returns true
    /// when a warning about the disk is due.
    /// </summary>
    public bool StepDownIfUnfit(MonoTime now)
    {
        bool hangs = Monitor.DetectHungDisk(now);
        MonoTime since = _diskHangsSince ?? now;
        _diskHangsSince = hangs ? since : null;

        if (!Monitor.HasQuorum(now) || now - _diskHangsSince >= _options.ElectionTimeout)
        {
            _ = node.ResignAsync();
        }
        else if (hangs)
        {
            BeginTransfer(null, now);
        }

        if (!node.IsDiskStalled || now < _warnAt)
        {
            return false;
        }

        _warnAt = now + _warningInterval;
        return true;
    }

    /// <summary>Performs the engine's internal membership changes, and replicates to non-voters.</summary>
    public void Reconcile(MonoTime now)
    {
        // Until it commits an entry in its term, the leader may not have seen the latest configuration.
        if (!HasCommitted)
        {
            return;
        }

        if (TransferTargetAt(now).IsNone && !Membership.Reconcile())
        {
            BeginTransfer(null, now);
        }

        IReadOnlyList<string> members = node.MemberNames;
        node.ReplicateTo(term, committed.Current.Servers
            .Where(peer => !members.Contains(peer.Name, StringComparer.Ordinal) && Monitor.HasResponded(peer.Server.Disk))
            .Select(static peer => (peer.Name, peer.Server.Disk)));
    }

    /// <inheritdoc cref="IConsensus.GetProgress"/>
    public IReadOnlyList<ProgressStatus> GetProgress()
    {
        List<ProgressStatus> all = [];
        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (PeerNameOf(server) is { } name && node.ProgressOf(name) is { } progress)
            {
                LogIndex match = new((ulong)progress.Match);
                all.Add(new(server.Id, ProgressState.Replicate, match, match.Next, progress.RespondedAt));
            }
        }

        return all;
    }

    /// <summary>Adds the followers that were found to have lost entries since the last call.</summary>
    public void CollectLogLosses(Queue<LogLoss> losses)
    {
        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (PeerNameOf(server) is { } name && node.ProgressOf(name)?.TakeLostMatch() is > 0 and long match)
            {
                losses.Enqueue(new(server.Id, new((ulong)match)));
            }
        }
    }

    private string? PeerNameOf(in ConfiguredServer server) =>
        server.Id == start.Id ? null : committed.Current.NameOf(server.Disk);

    private MemberProgress? ProgressOfCandidate(in ConfiguredServer server) =>
        PeerNameOf(server) is { } name && node.Members.List.Contains(name) && !Monitor.IsDiskStalled(server.Disk)
            ? node.ProgressOf(name)
            : null;

    // Returns the responsive voter with the highest match index; the default if there is none.
    private ServerId FindTransferTarget(MonoTime now)
    {
        IEnumerable<ProgressStatus> candidates =
            from progress in GetProgress()
            where CanLead(progress.Server)
            where now - progress.LastContact <= _options.ElectionTimeout
            select progress;
        return TransferTargetSelector.Choose(candidates, _options.HeartbeatInterval) ?? default;

        bool CanLead(ServerId id) => Configuration.TryFind(id, out ConfiguredServer server)
            && server.Suffrage == Suffrage.Voter && ProgressOfCandidate(server) is not null;
    }
}
