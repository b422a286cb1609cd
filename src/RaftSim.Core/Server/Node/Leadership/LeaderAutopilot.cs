using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Holds the leader's autopilot: gathers its inputs and serves queries about its state. <see cref="AutopilotRunner"/> executes
/// its actions.
/// </summary>
internal sealed class LeaderAutopilot(
    ThisServer self, WallClock wallClock, SkipState skips, IdGenerator identities, MemberDirectory members,
    StatusReports reports, ClusterState state, LeaderPreference preference)
{
    private readonly AutopilotView _view = new(self.Options, members.Table, members.Detector, members.Names);
    private readonly AutopilotHistory _history = new();
    private readonly DivergenceDetector _divergenceDetector = new();

    private bool _isDiskStalled;

    public AutopilotDriver Driver { get; } = new(
        self.Options.AutopilotStateInterval, self.Options.AutopilotReconcileInterval, new AutopilotPromoter(),
        identities.CounterSeed)
    {
        Listening = self.Listening,
    };

    public PruneDelayTracker PruneDelays { get; } = new(self, members);

    /// <summary>The latest state; <see langword="null"/> unless this server leads, and before the first one.</summary>
    public AutopilotState? State => Driver.State;

    /// <summary>The leader's recent commits, recorded by the host. Their statistics are sent with each explanation.</summary>
    public RecentCommits Commits { get; } = new();

    /// <summary>
    /// Whether autopilot is paused and only checks health. Only the simulator sets this, before a scenario begins.
    /// </summary>
    public bool IsPaused { get; set; }

    /// <summary>
    /// Whether autopilot makes no changes. A leader whose state has diverged could remove the correct servers, and promote
    /// replicas of its own state instead. Before a skip, it could remove a server that has acknowledged the command.
    /// </summary>
    public bool IsPassive =>
        IsPaused || IsSkipPending || Divergence.IsDetected || State?.Find(self.Id) is { Stats.Divergence.IsDetected: true };

    /// <summary>The latest state, unless autopilot makes no changes.</summary>
    public AutopilotState? ActiveState => self.Options.ReconciliationEnabled && !IsPassive ? State : null;

    /// <summary>Describes settings that conflict with each other.</summary>
    public IEnumerable<string> ConflictingSettings =>
        state.Autopilot is { } settings && State is { } current
            ? SettingConflicts.Of(settings, current, self.Options.HeartbeatInterval, self.Raft.ContactIntervalMax)
                .Concat(SettingConflicts.OfReadReplicas(current, self.Options.ReconciliationEnabled))
            : [];

    private bool IsSkipPending => skips.NeedsAgreement(self.Raft.Status.LastIndex);

    private Divergence Divergence => reports.Checksums.Latest.Divergence;

    /// <summary>Stops autopilot and clears its history, because the term has ended.</summary>
    public void Stop()
    {
        Driver.Stop();
        _history.Clear();
        _divergenceDetector.Clear();
    }

    /// <summary>Corrects all recorded times after the wall clock was set.</summary>
    public void CorrectWallClock(Duration correction)
    {
        Driver.CorrectWallClock(correction);
        _history.CorrectWallClock(correction);
    }

    /// <summary>Returns the current inputs of autopilot.</summary>
    public AutopilotInputs GatherInputs(MonoTime now)
    {
        RaftStatus status = self.Raft.Status;
        LogPosition last = new(status.LastIndex, status.LastTerm);
        AutopilotInputs inputs = _view.Gather(self.Id, status.Configuration, last, state.Autopilot, now, wallClock.At(now));
        inputs = inputs with
        {
            Commit = status.Commit, StallTimeout = self.Options.StallTimeout, IsDiskStalled = _isDiskStalled,
            ApplyStall = reports.ApplyStall,
        };
        inputs = PruneDelays.AddTo(inputs, now);
        return IsPassive ? inputs with { ReconciliationEnabled = false, Divergence = Divergence } : inputs;
    }

    /// <summary>Returns the checksum verdict on a server's state; <see langword="null"/> if there is none.</summary>
    public ChecksumVerdict? VerdictOn(ServerId server) => _divergenceDetector.Evaluate(
        server, self.Raft.Configuration, State?.Find(server)?.Stats.Divergence.Index ?? LogIndex.Zero, state.CommonCodeVersion);

    /// <inheritdoc cref="ChecksumRestartRule.Decide"/>
    public ChecksumRestart FindChecksumRestart(LogIndex lastRestart) => ChecksumRestartRule.Decide(
        _divergenceDetector.SamplesIn(self.Raft.Configuration),
        self.Raft.Configuration.Servers.Length,
        State?.Servers.Any(static server => server.Stats.Divergence.IsDetected) == true,
        lastRestart);

    /// <summary>Compares the leader's own checksums and probes its disk, as a stats request does for followers.</summary>
    public void CheckLocalServer(MonoTime now)
    {
        reports.Log.ProbeIdleDisk(now);
        _isDiskStalled = reports.Log.IsDiskStalled(now);

        // With more samples than its followers take, the leader would evict each one before theirs arrive.
        bool followersSampleEachPeriod = self.Options.AutopilotStateInterval <= Checksummer.PeriodLength;
        if (followersSampleEachPeriod || Driver.IsStatsRoundDue(now))
        {
            reports.Checksums.Poll(VerdictOn(self.Id), now);
            _divergenceDetector.Record(self.Id, reports.Checksums.Latest.Samples, self.CodeVersion);
        }
    }

    /// <summary>The state that the leader's autopilot would use at this moment. Reading it changes nothing.</summary>
    public AutopilotState? StateAt(MonoTime now) => Driver.IsRunning ? Driver.CurrentState(GatherInputs(now)) : null;

    /// <summary>Handles a server's response to a stats request.</summary>
    public void HandleStats(in Envelope envelope, StatsReply reply, MonoTime now)
    {
        Member sender = members.SenderOf(envelope)!;
        sender.IsDiskFull = reply.IsDiskFull;
        sender.FreeBytes = reply.FreeBytes;

        // Stats are accepted only from the configured data directory and the effective address. A wiped server's old identity
        // must not look healthy because of its successor's stats, nor an original because of its clone's.
        bool isMember = self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
            && server.Disk == envelope.FromDisk && members.Addresses.IsAt(server, envelope.FromAddress);
        if (isMember && Driver.IsRunning)
        {
            members.Roster.Acknowledge(envelope.From, reply.RosterVersion);

            // Without the sender's version, a difference between versions would look like a fault.
            if (sender.Announcement is { } announced)
            {
                _divergenceDetector.Record(envelope.From, reply.Checksums, announced.CodeVersion);
            }

            Driver.StatsReceived(envelope.From, reply.Round, reply.Stats, now);
        }
    }

    /// <summary>
    /// Adds an event to the history. The server's name is captured now, because it can no longer be resolved once the server has
    /// been removed and evicted.
    /// </summary>
    public void RecordEvent(AutopilotEvent autopilotEvent, MonoTime now)
    {
        string name = autopilotEvent.Server.IsNone ? "" : members.Names.At(members.AddressOf(autopilotEvent.Server));
        _history.Add(new(wallClock.At(now), autopilotEvent.Kind, autopilotEvent.Server, name, autopilotEvent.Text));
    }

    /// <summary>Returns the latest health report.</summary>
    public AutopilotHealthReply ReportHealth(MonoTime now) => new(Driver.PublishedState) { Ages = Driver.AgesAt(now) };

    /// <summary>Explains the current situation.</summary>
    public AutopilotExplanationReply Explain(MonoTime now)
    {
        AutopilotInputs inputs = GatherInputs(now);
        AutopilotExplanation explanation = Driver.Explain(inputs, now);
        if (state.Autopilot is { } stored && inputs.Config is { } effective && Driver.CurrentState(inputs) is { } current)
        {
            explanation = explanation with
            {
                Servers = [.. NonVoterReasons.AddTo(explanation.Servers, inputs, effective, current)],
                Notes = [.. reports.Trials.DescribeLastFailureInCluster(now), .. AutopilotNotes.Of(stored, current, AddedAt)],
            };
        }

        explanation = preference.Explain(explanation, ActiveState, now);
        explanation = explanation with
        {
            Problem = ProblemOf(explanation),
            Servers = [.. explanation.Servers.Select(server => reports.IsDiskFull(server.Id)
                ? server with { HealthReason = $"{server.HealthReason}; its disk is full" }
                : server)],
            Events = _history.Events,
        };
        return new(explanation) { Commits = Commits.At(now) };
    }

    private LogIndex AddedAt(ServerId id) =>
        self.Raft.Configuration.TryFind(id, out ConfiguredServer server) ? server.AddedAt : LogIndex.Zero;

    private string ProblemOf(AutopilotExplanation explanation)
    {
        List<string> problems = explanation.Problem.Length > 0 ? [explanation.Problem] : [];
        if (Divergence.IsDetected)
        {
            problems.Add("autopilot makes no changes while the leader's state diverges");
        }

        // A new leader starts autopilot only after the entries of earlier terms, which may not fit into the apply window.
        if (!Driver.IsRunning && reports.ApplyStall is { IsDetected: true } stall)
        {
            problems.Add($"{self.Options.Name} cannot apply: {stall.Text}; run raftsim help hung-command");
        }

        if (IsSkipPending)
        {
            problems.Add("autopilot makes no changes until all servers agree to the skip");
        }

        problems.AddRange(ConflictingSettings);
        return string.Join("; ", problems);
    }
}
