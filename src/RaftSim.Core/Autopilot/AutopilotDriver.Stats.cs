namespace RaftSim.Autopilot;

// Runs the rounds of stats requests. Each round ends in a new state.
public sealed partial class AutopilotDriver
{
    private const int RoundStartsMax = 1_024;

    // When the latest rounds began, and for each server the latest of these times whose request it has responded to.
    private readonly SortedDictionary<ulong, MonoTime> _roundStarts = [];
    private readonly SortedDictionary<ServerId, MonoTime> _respondedTo = [];

    // The latest outstanding request to each server.
    private readonly SortedDictionary<ServerId, StatsRequest> _outstanding = [];
    private readonly SortedDictionary<ServerId, ServerStats> _fetchedStats = [];

    private readonly SortedSet<ServerId> _departed = [];
    private readonly StallDetector _stalls;
    private readonly PublishedStatsTracker _published = new();

    // Not reset between runs, so that a stale reply from an earlier run is recognized.
    private ulong _round;
    private bool _roundOpen;
    private int _pendingReplies;
    private MonoTime _roundStart;
    private MonoTime _stateRoundStart;
    private MonoTime _nextRound = MonoTime.Never;
    private MonoTime _retryAt;

    // The end of the local log when the open round began. The stats of that round are compared with it.
    private LogEnd _roundLogEnd;
    private LogIndex _roundCommit;

    // The log end that the stats of the latest state were compared with.
    private LogEnd _stateLogEnd;

    // When the latest state was computed.
    private WallTime _stateTime = WallTime.None;

    private List<ServerId> _toQuery = [];
    private bool _stateUpdated;

    /// <summary>The latest state as clients get it; <see langword="null"/> before the first one of this run.</summary>
    internal AutopilotState? PublishedState => State is null ? null : _published.Publish(State);

    /// <summary>Returns the ages of the latest state; <see langword="null"/> before the first one of this run.</summary>
    internal ReportAges? AgesAt(MonoTime now) => State is null ? null : new(now - _stateRoundStart,
    [
        .. State.Servers.Select(one => _respondedTo.TryGetValue(one.Server.Id, out MonoTime at) ? now - at : new(long.MaxValue)),
    ]);

    /// <summary>
    /// Handles a server's stats reply. Its stats are ignored if its round is closed or if it matches no outstanding request.
    /// </summary>
    /// <param name="server">The server that reported.</param>
    /// <param name="round">The round of the request that this reply belongs to.</param>
    /// <param name="stats">The stats.</param>
    /// <param name="now">The time.</param>
    public void StatsReceived(ServerId server, ulong round, in ServerStats stats, MonoTime now)
    {
        if (_roundStarts.TryGetValue(round, out MonoTime start))
        {
            _respondedTo[server] = MonoTime.Max(start, _respondedTo.GetValueOrDefault(server, start));
        }

        if (!IsRunning || !_outstanding.TryGetValue(server, out StatsRequest request) || request.Round != round)
        {
            return;
        }

        _outstanding.Remove(server);
        if (_roundOpen && round == _round)
        {
            _fetchedStats[server] = WithoutOwnStalls(stats, now);
            _pendingReplies--;
            if (_pendingReplies == 0)
            {
                _wakeAt = now;
            }
        }
    }

    /// <summary>
    /// Resends the stats request to a server that announces itself while the request is outstanding. It may have been restarting
    /// when the request was sent, and would otherwise appear unhealthy in the first state. Later states use its previous stats.
    /// </summary>
    internal void ServerAnnounced(ServerId server)
    {
        bool isOpen = IsRunning && _roundOpen && State is null;
        if (isOpen && _outstanding.TryGetValue(server, out StatsRequest request) && request.Round == _round
            && !_toQuery.Contains(server))
        {
            _toQuery.Add(server);
        }
    }

    // A stalled leader sends no heartbeats. A negative last contact means never.
    private ServerStats WithoutOwnStalls(in ServerStats stats, MonoTime now) => stats.LastContact > Duration.Zero
        ? stats with { LastContact = Listening.Elapsed(now + (Duration.Zero - stats.LastContact), now) }
        : stats;

    private void BeginRound(AutopilotInputs view, MonoTime now)
    {
        _round++;
        _roundOpen = true;
        _roundStart = now;
        _roundStarts[_round] = now;
        _roundStarts.Remove(unchecked(_round - RoundStartsMax));

        // Recorded before any request is sent. Compared with the log end at the time of the replies, every server would seem to
        // lag by the entries written while the leader waited for a dead server.
        _roundLogEnd = new(view.LastTerm, view.LastIndex);
        _roundCommit = view.Commit;
        _retryAt = now + RetryInterval;
        _fetchedStats.Clear();
        _toQuery = [];
        ServerId local = view.IsLeader ? view.Leader : default;
        if (!local.IsNone)
        {
            _respondedTo[local] = now;
            _fetchedStats[local] = new(Duration.Zero, view.LastTerm, view.LastIndex)
            {
                Divergence = view.Divergence, IsDiskStalled = view.IsDiskStalled, ApplyStall = view.ApplyStall,
            };
        }

        IdLookup<RaftServer> configured = new(view.RaftServers, static server => server.Id);
        foreach (AutopilotServer server in view.KnownServers)
        {
            bool isMember = server.Id != local && configured.TryFind(server.Id, out _);
            if (isMember && AutopilotEngine.IsAskedForStats(server.NodeStatus) && MayQuery(server.Id, now))
            {
                _outstanding[server.Id] = new(_round, now);
                _toQuery.Add(server.Id);
            }
        }

        _pendingReplies = _toQuery.Count;
        if (_pendingReplies == 0)
        {
            EndRound(view, now);
        }
    }

    private MonoTime RoundDeadline => Listening.Deadline(_roundStart, _stateInterval / 2);

    private Duration RetryInterval => _stateInterval / 40;

    // Queries again the servers that have not yet received the first entry or a heartbeat of a new leader. They would otherwise
    // appear unhealthy until the next round, even in a fault-free cluster. The first round waits for them until its deadline.
    private bool RetryLagging(MonoTime now)
    {
        if (State is not null || now >= RoundDeadline)
        {
            return false;
        }

        ServerId[] behind =
        [
            .. _fetchedStats.Where(one => one.Value.LastTerm < _roundLogEnd.Term || one.Value.LastContact < Duration.Zero)
                .Select(static one => one.Key),
        ];
        if (behind.Length > 0 && now < _retryAt)
        {
            _wakeAt = _retryAt;
        }
        else
        {
            foreach (ServerId server in behind)
            {
                _fetchedStats.Remove(server);
                _outstanding[server] = new(_round, _roundStart);
                _toQuery.Add(server);
            }

            _pendingReplies = behind.Length;
            _retryAt = now + RetryInterval;
        }

        return behind.Length > 0;
    }

    // Allows one request at a time for each server. A request expires a little before the next round is due, because its own
    // round may have begun late. So at the normal cadence a lost reply costs only one round.
    private bool MayQuery(ServerId server, MonoTime now) =>
        !_outstanding.TryGetValue(server, out StatsRequest request) || now >= request.SentAt + (_stateInterval / 8 * 7);

    private void EndRound(AutopilotInputs view, MonoTime now)
    {
        _roundOpen = false;
        AutopilotInputs inputs = FillInputs(view, _roundLogEnd, view.Config is null ? [] : WithStalls(view.StallTimeout, now));
        StateOutcome outcome = AutopilotEngine.ComputeState(inputs, RetainedState, _promoter);
        if (outcome.State is null)
        {
            RaiseStateFailure(outcome.Failure);
            return;
        }

        _published.Record(outcome.State, _fetchedStats.ContainsKey, _departed, view.Commit, _roundStart, now);
        State = outcome.State;
        _departed.Clear();
        _stateLogEnd = _roundLogEnd;
        _stateTime = view.Now;
        _stateRoundStart = _roundStart;
        _stateUpdated = true;
        RaiseHealth(inputs, outcome.State);
    }

    // Returns the stats of the closing round, with the stall durations filled in.
    private List<KeyValuePair<ServerId, ServerStats>> WithStalls(Duration timeout, MonoTime now)
    {
        StallDetector.Round round = new(_roundStart, now, _roundCommit);
        List<KeyValuePair<ServerId, ServerStats>> reports = new(_fetchedStats.Count);
        foreach ((ServerId server, ServerStats stats) in _fetchedStats)
        {
            Duration stalledFor = _stalls.Observe(server, stats.LastIndex, round, timeout, Listening);
            reports.Add(new(server, stats with { StalledFor = stalledFor }));
        }

        return reports;
    }

    /// <summary>
    /// Records that a server has left the Raft configuration. If a server returns with this id, it counts as newly
    /// seen, even after less than an interval, because it may have another disk. Does nothing while stopped.
    /// </summary>
    public void ServerRemoved(ServerId server)
    {
        if (IsRunning)
        {
            _stalls.Remove(server);
            _departed.Add(server);
            _fetchedStats.Remove(server);
            _respondedTo.Remove(server);
        }
    }

    // The latest state without the servers that have left since.
    private AutopilotState? RetainedState => State is null || _departed.Count == 0
        ? State
        : State with { Servers = [.. State.Servers.Where(server => !_departed.Contains(server.Server.Id))] };

    // Completes the view for the engine with fresh stats, if any, and the log end that the stats belong to.
    private AutopilotInputs FillInputs(
        AutopilotInputs view, LogEnd logEnd, IReadOnlyList<KeyValuePair<ServerId, ServerStats>> stats) =>
        view with
        {
            FirstStateTime = AutopilotEngine.FirstStateTime(State, view.Now),
            FetchedStats = stats,
            LastIndex = logEnd.Index,
            LastTerm = logEnd.Term,
        };

    private void ResetStats()
    {
        _outstanding.Clear();
        _fetchedStats.Clear();
        _departed.Clear();
        _stalls.Clear();
        _published.Clear();
        _roundStarts.Clear();
        _respondedTo.Clear();
        _toQuery = [];
        _roundOpen = false;
        _pendingReplies = 0;
        _stateTime = WallTime.None;
        _stateUpdated = false;
    }

    private readonly record struct StatsRequest(ulong Round, MonoTime SentAt);

    private readonly record struct LogEnd(Term Term, LogIndex Index);
}
