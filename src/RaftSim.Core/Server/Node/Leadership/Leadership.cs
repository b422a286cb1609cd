using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Handles gaining and losing leadership, and runs the leader-only components.</summary>
internal sealed class Leadership
{
    private readonly ThisServer _self;
    private readonly MemberDirectory _members;
    private readonly ClusterState _state;
    private readonly ConfigurationChanges _configuration;
    private readonly Admission _admission;
    private readonly CommonVersionRecorder _versions;
    private readonly CommandTypeRecorder _commandTypes;
    private readonly ChecksumRestartProposer _checksumRestarts;
    private readonly AutopilotRunner _runner;
    private readonly LeaderClock _clock;
    private readonly TickProposer _ticks;
    private readonly Applier _applier;
    private bool _isReady;
    private bool _awaitsSettings;
    private bool _isInitializing;

    public Leadership(
        ThisServer self, WallClock wallClock, WatchedDisk disk, SkipState skips, Reporter events, IdGenerator identities,
        MemberDirectory members, ServerOutbox outbox, ClientRequests clients, StatusReports reports, Applier applier,
        Compatibility compatibility, Discovery discovery, AvailabilityProbe probe)
    {
        _self = self;
        _members = members;
        _applier = applier;
        _state = applier.State;
        Preference = new LeaderPreference(self, wallClock, members, _state, probe);
        Autopilot = new LeaderAutopilot(self, wallClock, skips, identities, members, reports, _state, Preference);
        _configuration = new ConfigurationChanges(self, events, members, Autopilot);
        Removals = new Removals(self, members, clients, _configuration);
        CommandGate gate = new(self, members, _state);
        LeaderStepDown stepDown = new(self, disk, reports.Checksums, events, members);
        _runner = new AutopilotRunner(
            self, events, members, outbox, reports, Autopilot, _configuration, Removals, Preference, stepDown);
        Transfers = new LeadershipTransfers(self, members, clients, Autopilot, Preference);
        _clock = new LeaderClock(self, _state);
        Proposer = new Proposer(self, wallClock, skips, clients, _state, _clock, gate);
        _versions = new CommonVersionRecorder(self, wallClock, identities, members, _state, Proposer);
        _commandTypes = new CommandTypeRecorder(self, wallClock, identities, applier, Proposer);
        _checksumRestarts = new ChecksumRestartProposer(self, wallClock, identities, compatibility, Autopilot, Proposer);
        RevocationGate revocations = new(self, _state, compatibility);
        AdmissionRules rules = new(self, members, compatibility, gate, revocations);
        _admission = new Admission(self, events, members, outbox, discovery, rules, _configuration, Removals, _versions);
        _ticks = new TickProposer(self, wallClock, identities, applier, _clock, Proposer);
        _ticks.RecordInitialWakeTime();
        RestoreProposer = new RestoreProposer(
            self, disk, wallClock, events, identities, members, outbox, clients, _state, applier.Restores, gate, Proposer,
            revocations);
    }

    public LeaderAutopilot Autopilot { get; }

    public LeaderPreference Preference { get; }

    public Removals Removals { get; }

    public LeadershipTransfers Transfers { get; }

    public Proposer Proposer { get; }

    public RestoreProposer RestoreProposer { get; }

    /// <summary>The term that this server led at the last call of <see cref="TryChangeTerm"/>, if any.</summary>
    public Term? Term { get; private set; }

    public MonoTime NextDeadline => MonoTime.Min(
        _awaitsSettings ? MonoTime.Never : _runner.NextDeadline,
        MonoTime.Min(RestoreProposer.NextDeadline, _ticks.NextDeadline));

    /// <summary>
    /// Detects that this server has gained or lost leadership, or leads a new term, and resets the leader state. Returns whether
    /// it did.
    /// </summary>
    public bool TryChangeTerm(MonoTime now)
    {
        Term? leaderTerm = _self.Raft.Role == RaftRole.Leader ? _self.Raft.Term : null;
        if (leaderTerm == Term)
        {
            return false;
        }

        _runner.Stop();
        RestoreProposer.Stop();
        _ticks.Stop();
        Proposer.Stop();
        Term = leaderTerm;
        _isReady = false;
        _isInitializing = false;
        if (leaderTerm is not null)
        {
            _members.BeginTerm(now);
            Proposer.AdvanceSessionTime(now);
        }

        return true;
    }

    /// <summary>
    /// Returns true once per term: when an entry of this term is committed, and all earlier entries are applied.
    /// </summary>
    public bool TryBecomeReady(MonoTime now)
    {
        if (_isReady || !_self.HasAppliedEarlierTerms)
        {
            return false;
        }

        _isReady = true;

        // Resume the session time and the cluster time from their replicated values, which include the last timestamps of
        // earlier leaders only now that all their entries are applied.
        Proposer.AdvanceSessionTime(now);
        _clock.Advance(now);
        return true;
    }

    /// <summary>Runs the leader work that is due. Returns whether the consensus engine may have new output.</summary>
    public bool RunDueWork(MonoTime now)
    {
        bool acted = false;
        if (_isReady && _state.Autopilot is null && !_isInitializing)
        {
            _isInitializing = _versions.TryInitialize(now);
            acted = _isInitializing;
        }

        if (_isReady && _state.Autopilot is not null && !Autopilot.Driver.IsRunning)
        {
            Autopilot.Driver.Start(now);
        }

        acted |= _isReady && _commandTypes.ProposeIfDue(now);
        acted |= Proposer.ProposeDeferred(now);
        acted |= RestoreProposer.AbortIfIdle(now);
        acted |= _isReady && _ticks.ProposeIfDue(now);
        acted |= _isReady && CorrectAddresses(now);
        Removals.ReplyIfCommitted();

        // Autopilot pauses while new settings are committed but not yet applied, so that it does not act on the old ones.
        _awaitsSettings = Proposer.HasSettingsAfter(_applier.Submitted);
        bool isAutopilotDue = !_awaitsSettings && Autopilot.Driver.IsRunning && now >= Autopilot.Driver.NextDeadline;
        acted |= !_awaitsSettings && _runner.Run(now);
        acted |= isAutopilotDue && _checksumRestarts.ProposeIfNeeded(now);
        return acted;
    }

    /// <summary>Handles the announcement of a server in the configuration.</summary>
    public void HandleMember(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        Autopilot.Driver.ServerAnnounced(envelope.From);
        if (_isReady && Term == _self.Raft.Term && _self.Raft.Role == RaftRole.Leader)
        {
            _versions.HandleAnnouncement(announcement, now);
        }
    }

    /// <summary>Handles the announcement of a server that is not in the configuration, or not at its address.</summary>
    public void HandleNonMember(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        if (_admission.TryAdmit(envelope, announcement, _isReady, now))
        {
            _runner.RecordAdmission();
        }
    }

    // Updates the addresses of all moved servers in one configuration change. A move may have been accepted only because a
    // majority has moved (MemberAddresses.MayMove), which would no longer hold after a partial update. So a new leader waits up
    // to the failure timeout for the remaining moved servers to announce themselves.
    private bool CorrectAddresses(MonoTime now)
    {
        if (_members.Addresses.IsAtConfiguredAddress && !_members.Addresses.HasMoves)
        {
            return false;
        }

        bool hasWaited = _self.Listening.Elapsed(_members.LeaderSince, now) >= _self.Options.FailureTimeout;
        IReadOnlyList<ServerMove> moves = _members.Addresses.AddressUpdates(now, isComplete: hasWaited);
        return moves.Count > 0 && (Removals.TryEvictAddressOwner(moves, now) || TryProposeMoves(moves, now));
    }

    private bool TryProposeMoves(IReadOnlyList<ServerMove> moves, MonoTime now)
    {
        ConfigurationChange change = new(ConfigurationChangeKind.Readdress, _self.Id) { Moves = moves };
        EventCode code = new(EventAction.ChangeConfiguration, EventPhase.Issued, ReasonCode.NewAddress);
        string addresses = string.Join(", ", moves.Select(move => $"{_members.DisplayName(move.Server)} at {move.Address}"));
        return _configuration.TryPropose(change, default, now, code, $"new addresses: {addresses}");
    }
}
