using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Transfers leadership to the available voter with the highest priority above the leader's. Every transfer raises the leader's
/// priority, so there is no cycle without a fault. Rules: docs/reference/AUTOPILOT.md, "Leader priority".
/// </summary>
internal sealed class LeaderPreference(
    ThisServer self, WallClock wallClock, MemberDirectory members, ClusterState cluster, AvailabilityProbe probe)
{
    /// <summary>For how many reconcile intervals an operator's transfer holds.</summary>
    public const int HoldIntervals = 30;

    private const int QueriesPerElectionTimeout = 8;
    private const int MissedHeartbeatsMax = 3;

    private readonly TransferBackoff _backoff = new(IntervalOf(self.Options));

    // What the latest check found wrong with each candidate.
    private readonly SortedDictionary<ServerId, string> _problems = [];

    private (MonoTime StartedAt, LogIndex Commit)? _check;
    private MonoTime _nextCheck;
    private (Term Term, MonoTime Until) _hold;

    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    private int Priority => ServerTraits.PriorityOf(self.Options.Meta);

    /// <summary>Tells a server, which may be this one, that an operator has chosen it as the leader of a term.</summary>
    public void AnnounceChoice(ServerId leader, Term term, MonoTime now)
    {
        // A host that stops requests a transfer, too.
        if (probe.IsStopping)
        {
            return;
        }

        if (leader == self.Id)
        {
            Hold(term, now);
        }
        else if (members.AllTags(now).Any(static tags => ServerTraits.PriorityOf(tags) != 0))
        {
            probe.Send(leader, new AvailabilityQuery(now) { ChosenForTerm = term });
        }
    }

    /// <summary>Keeps leadership for a while, if this server leads that term.</summary>
    public void Hold(Term term, MonoTime now)
    {
        if (term >= _hold.Term)
        {
            _hold = (term, now + (IntervalOf(self.Options) * HoldIntervals));
        }
    }

    /// <summary>Ends holds and backoffs. Only the simulator does this, once it has set up a scenario.</summary>
    public void ForgetTransfers()
    {
        _hold = default;
        _backoff.Clear();
    }

    /// <summary>Ends the check in progress, and forgets the results of earlier ones.</summary>
    public void Reset()
    {
        _check = null;
        _nextCheck = default;
        _problems.Clear();
        NextDeadline = MonoTime.Never;
    }

    /// <summary>Checks the candidates, and returns the event if it has begun a transfer.</summary>
    /// <param name="state">Autopilot's state; <see langword="null"/> while leadership must not move.</param>
    /// <param name="now">The time.</param>
    public AutopilotEvent? Advance(AutopilotState? state, MonoTime now)
    {
        AutopilotServer[] candidates =
            [.. from voter in PreferredVoters(state) where FindObstacle(voter, state!, now) is null select voter.Server];
        if (candidates.Length == 0)
        {
            Reset();
            return null;
        }

        if (now < _nextCheck || ContinueCheck(candidates, state, now) is not { } successor
            || !self.Raft.TransferLeadership(successor.Id, now).IsAccepted)
        {
            return null;
        }

        _backoff.RecordTransfer(successor.Id, now);
        string reason = ReasonFor(successor);
        string text = $"transferring leadership to {AutopilotEngine.NameOf(successor)}: {reason}";
        return new(AutopilotEventKind.Action, successor.Id, text)
        {
            Code = new(EventAction.TransferLeadership, EventPhase.Issued, ReasonCode.LeaderPriority),
            Reason = new(reason),
        };
    }

    /// <summary>
    /// Returns the successor in a graceful stop, which has no time for a check; <see langword="null"/> if priorities make no
    /// difference, so that the engine chooses.
    /// </summary>
    public ServerId? ChooseSuccessor(AutopilotState? state, MonoTime now)
    {
        if (state is null || state.Servers.DistinctBy(PriorityOf).Count() == 1)
        {
            return null;
        }

        SortedSet<ServerId> stopping = probe.Reservations.AllAt(now);
        IReadOnlyList<ProgressStatus> followers = self.Raft.GetProgress();
        MonoTime? latestContact = followers.Max(static follower => follower.LastContact);
        IEnumerable<IGrouping<int, ProgressStatus>> byPriority =
            from progress in followers
            let server = state.Find(progress.Server)
            where server is { Health.Healthy: true } && MayLead(server) && !IsBeingReplaced(server, state)
            where latestContact - progress.LastContact <= self.Options.HeartbeatInterval * MissedHeartbeatsMax
            where !stopping.Contains(progress.Server) && !_problems.ContainsKey(progress.Server)
            group progress by PriorityOf(server);
        return byPriority.MaxBy(static peers => peers.Key) is { } preferred
            ? TransferTargetSelector.Choose(preferred, self.Options.HeartbeatInterval)
            : null;
    }

    /// <summary>Adds when each server with a higher priority will lead, or why it does not.</summary>
    public AutopilotExplanation Explain(AutopilotExplanation explanation, AutopilotState? state, MonoTime now)
    {
        SortedDictionary<ServerId, string> lines = [];
        foreach (AutopilotServerState voter in PreferredVoters(state))
        {
            string name = AutopilotEngine.NameOf(voter.Server);
            string? obstacle = FindObstacle(voter, state!, now) ?? _problems.GetValueOrDefault(voter.Server.Id);
            if (obstacle is null)
            {
                lines[voter.Server.Id] = $"will transfer leadership to {name}: {ReasonFor(voter.Server)}";
                break;
            }

            lines[voter.Server.Id] = $"will not transfer leadership to {name} yet: {ReasonFor(voter.Server)}, but {obstacle}";
        }

        return explanation with { Servers = [.. explanation.Servers.Select(WithLine)] };

        ServerExplanation WithLine(ServerExplanation server)
        {
            string? line = ExplainIneligible(server, state);
            if (server.Outlook is ServerExplanation.NothingToDo)
            {
                return server with { Outlook = line ?? lines.GetValueOrDefault(server.Id, server.Outlook) };
            }

            return line is null ? server : server with { Outlook = $"{server.Outlook}; {line}" };
        }
    }

    // The setting has no upper limit, and multiples of it must not overflow.
    private static Duration IntervalOf(ServerOptions options) =>
        new(Math.Min(options.AutopilotReconcileInterval.Nanos, Duration.Seconds(86_400).Nanos));

    private static int PriorityOf(AutopilotServerState server) => ServerTraits.PriorityOf(server.Server.Meta);

    // Once the newer servers take over, the migration would move leadership back to one of them.
    private static bool IsBeingReplaced(AutopilotServerState server, AutopilotState state) =>
        state.Upgrade is { Status: not (UpgradeStatus.Disabled or UpgradeStatus.AwaitNewVoters) } upgrade
        && upgrade.Other.Voters.Contains(server.Server.Id);

    // A server without a version has not announced its tags yet.
    private bool MayLead(AutopilotServerState server) => self.Raft.Configuration.IsVoter(server.Server.Id)
        && server.Server.Version.Length > 0 && !ServerTraits.IsReadReplica(server.Server);

    private IEnumerable<AutopilotServerState> PreferredVoters(AutopilotState? state) =>
        (state?.Servers ?? []).Where(server => PriorityOf(server) > Priority && MayLead(server)).OrderByDescending(PriorityOf);

    private string ReasonFor(AutopilotServer server) => string.Create(
        CultureInfo.InvariantCulture, $"its priority {ServerTraits.PriorityOf(server.Meta)} is above the leader's {Priority}");

    // Returns null unless the server has a higher priority, but may not lead.
    private string? ExplainIneligible(ServerExplanation explained, AutopilotState? state)
    {
        if (state?.Find(explained.Id) is not { Server.Version.Length: > 0 } server || PriorityOf(server) <= Priority
            || MayLead(server))
        {
            return null;
        }

        bool isOutdated = state.Upgrade is { Status: not (UpgradeStatus.Disabled or UpgradeStatus.AwaitNewVoters) } upgrade
            && upgrade.Other.NonVoters.Contains(explained.Id);
        string obstacle = server.Server switch
        {
            var replica when ServerTraits.IsReadReplica(replica) => "it is a read replica",
            _ when isOutdated => "it is not a voter, and the cluster is upgrading to a newer version",
            { NodeType: NodeType.ZoneStandby } => "it is a standby of its zone, not a voter",
            _ => "it is not a voter",
        };
        return $"will not transfer leadership to {AutopilotEngine.NameOf(server.Server)}"
            + $"{(explained.AwaitsPromotion ? " yet" : "")}: {ReasonFor(server.Server)}, but {obstacle}";
    }

    private string? FindObstacle(AutopilotServerState voter, AutopilotState state, MonoTime now)
    {
        if (!voter.Health.Healthy)
        {
            return "it is not healthy";
        }

        if (IsBeingReplaced(voter, state))
        {
            return "the cluster is upgrading to a newer version";
        }

        if (_hold.Term == self.Raft.Term && now < _hold.Until)
        {
            return $"an operator's transfer holds for another {AutopilotDriver.Countdown(_hold.Until - now)}";
        }

        Duration backoff = _backoff.Remaining(voter.Server.Id, now);
        if (backoff > Duration.Zero)
        {
            return $"the backoff after the last transfer to it lasts another {AutopilotDriver.Countdown(backoff)}";
        }

        // Unlike a promotion, this is never urgent, so a new leader also waits for the whole time.
        Duration required = cluster.Autopilot!.ServerStabilizationTime;
        bool isStable = AutopilotEngine.IsStable(voter.Health, wallClock.At(now), required);
        return isStable ? null : $"it has not been healthy for the required {required}";
    }

    // Returns the best candidate as soon as it is available, and the best available one when the check expires.
    private AutopilotServer? ContinueCheck(AutopilotServer[] candidates, AutopilotState? state, MonoTime now)
    {
        _check ??= (now, self.Raft.Commit);
        (MonoTime startedAt, LogIndex commit) = _check.Value;
        (ServerId Id, Suffrage Suffrage)[] voters =
        [
            .. from server in self.Raft.Configuration.Servers.ToArray()
            where server.Suffrage == Suffrage.Voter
            select (server.Id, server.Suffrage),
        ];
        ClusterAvailability servers = probe.Observe(voters, commit, state, startedAt, now);
        if (servers.ProblemAsLeader(candidates[0].Id) is not null && !probe.HasExpired(servers, startedAt, now))
        {
            foreach ((ServerId id, _) in voters)
            {
                probe.Send(id, servers.NextQueryFor(id, now));
            }

            NextDeadline = now + (self.Options.ElectionTimeout / QueriesPerElectionTimeout);
            return null;
        }

        Reset();
        _nextCheck = now + self.Options.AutopilotReconcileInterval;
        foreach (AutopilotServer candidate in candidates)
        {
            if (servers.ProblemAsLeader(candidate.Id) is not { } problem)
            {
                return candidate;
            }

            _problems[candidate.Id] = $"it {problem}";
        }

        return null;
    }
}
