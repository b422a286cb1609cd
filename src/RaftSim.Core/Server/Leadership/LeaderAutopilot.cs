using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Holds the autopilot of a leader: gathers its inputs, and answers questions about its state. <see cref="AutopilotRunner"/>
/// carries out its actions.
/// </summary>
internal sealed class LeaderAutopilot(
    ThisServer self, Identities identities, MemberDirectory members, StatusReports reports, ClusterState state)
{
    private readonly AutopilotView _view = new(self.Options, members.Table, members.Detector, members.Names);
    private readonly AutopilotHistory _history = new();
    private readonly ChecksumJury _jury = new(
        server => server.Id == self.Id ? self.CodeVersion : members.Find(server)?.Announcement?.CodeVersion);

    public AutopilotDriver Driver { get; } = new(
        self.Options.AutopilotStateInterval, self.Options.AutopilotReconcileInterval, new AutopilotPromoter(),
        identities.FirstRound);

    /// <summary>The latest state; <see langword="null"/> unless this server leads, and before the first one.</summary>
    public AutopilotState? State => Driver.State;

    /// <summary>The leader's latest commits, which the shell adds. Their figures are sent with each explanation.</summary>
    public RecentCommits Commits { get; } = new();

    /// <summary>Whether autopilot only checks health for now. Only the simulator sets this, before a scenario begins.</summary>
    public bool IsHeld { get; set; }

    /// <summary>
    /// Whether autopilot changes nothing. A leader whose own state differs could remove the servers that are right, and give
    /// their votes to copies of itself.
    /// </summary>
    public bool IsPassive => IsHeld || Divergence.IsFound || State?.Find(self.Id) is { Stats.Divergence.IsFound: true };

    /// <summary>Describes each setting that is switched on, but has no effect without non-voters.</summary>
    public IReadOnlyList<string> IgnoredSettings
    {
        get
        {
            const string NoEffect = "has no effect until every server supports non-voters: upgrade, start or remove the others";
            List<string> ignored = [];
            if (!self.HasNonVoters && state.Autopilot is { } settings)
            {
                ignored.AddRange(settings.EnableRedundancyZones ? [$"{nameof(settings.EnableRedundancyZones)} {NoEffect}"] : []);
                ignored.AddRange(settings.EnableCustomUpgrades ? [$"{nameof(settings.EnableCustomUpgrades)} {NoEffect}"] : []);
            }

            return ignored;
        }
    }

    /// <summary>Describes settings that work against each other.</summary>
    public IEnumerable<string> ConflictingSettings =>
        EffectiveSettings is { } settings && State is { } current
            ? SettingConflicts.Of(settings, current, self.HasOtherEngine ? null : self.Options.HeartbeatInterval)
            : [];

    private Divergence Divergence => reports.Checksums.Latest.Divergence;

    // Switches off the settings that need non-voters, until every server supports them.
    private AutopilotConfig? EffectiveSettings => state.Autopilot is { } settings && !self.HasNonVoters
        ? settings with { EnableRedundancyZones = false, DisableUpgradeMigration = true, EnableCustomUpgrades = false }
        : state.Autopilot;

    // An entry may take as long as a request, and then the server has as long as a silent one. The default of 15 s is enough for
    // the largest command at 1 Mbit/s, which takes 8.4 s. The sum saturates, because neither setting has an upper limit.
    private Duration StallTimeout =>
        new((long)Int128.Min((Int128)self.Options.RequestTimeout.Nanos + self.Options.FailureTimeout.Nanos, long.MaxValue));

    /// <summary>Stops autopilot and forgets its history, because the term has ended.</summary>
    public void Stop()
    {
        Driver.Stop();
        _history.Clear();
        _jury.Clear();
    }

    /// <summary>Corrects all recorded times after the wall clock was set.</summary>
    public void CorrectWallClock(Duration correction)
    {
        Driver.CorrectWallClock(correction);
        _history.CorrectWallClock(correction);
    }

    /// <summary>Returns the current inputs of autopilot.</summary>
    public AutopilotInputs Gather(MonoTime now)
    {
        RaftStatus status = self.Raft.Status;
        LogPosition last = new(status.LastIndex, status.LastTerm);
        AutopilotInputs inputs = _view.Gather(self.Id, status.Configuration, last, EffectiveSettings, now, self.WallTimeAt(now));
        inputs = inputs with { Commit = status.Commit, StallTimeout = StallTimeout };
        return IsPassive ? inputs with { ReconciliationEnabled = false, Divergence = Divergence } : inputs;
    }

    /// <summary>Returns what the checksums show about a server's state; <see langword="null"/> for nothing.</summary>
    public ChecksumVerdict? VerdictOn(ServerId server) => _jury.Judge(server, self.Raft.Configuration);

    /// <summary>Does for this server what a request for stats does for the others.</summary>
    public void CompareOwnState(MonoTime now)
    {
        reports.Checksums.Poll(VerdictOn(self.Id), now);
        _jury.Hear(self.Id, reports.Checksums.Latest.Samples);
    }

    /// <summary>The state that the leader's autopilot would use at this moment. Reading it changes nothing.</summary>
    public AutopilotState? StateAt(MonoTime now) => Driver.IsRunning ? Driver.StateBy(Gather(now)) : null;

    /// <summary>Handles a server's answer to the request for stats.</summary>
    public void HandleStats(in Envelope envelope, StatsReply reply, MonoTime now)
    {
        Member sender = members.SenderOf(envelope)!;
        (sender.IsDiskFull, sender.FreeBytes) = (reply.IsDiskFull, reply.FreeBytes);

        // A report counts only if it comes from the configured data folder and place. The former self of a wiped server
        // must not look healthy because of what its successor reports, nor an original because of its copy.
        bool isMember = self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
            && server.Disk == envelope.FromDisk && members.Places.IsAt(server, envelope.FromAddress);
        if (isMember && Driver.IsRunning)
        {
            members.Roster.Acknowledge(envelope.From, reply.RosterVersion);
            _jury.Hear(envelope.From, reply.Checksums);
            Driver.StatsReceived(envelope.From, reply.Round, reply.Stats, now);
        }
    }

    /// <summary>
    /// Adds an event to the history. The name is stored now, because the server can no longer be named after it is removed
    /// and forgotten.
    /// </summary>
    public void Remember(AutopilotEvent happened, MonoTime now)
    {
        string name = happened.Server.IsNone ? "" : members.Names.At(members.AddressOf(happened.Server));
        _history.Add(new(self.WallTimeAt(now), happened.Kind, happened.Server, name, happened.Text));
    }

    /// <summary>Explains the current situation.</summary>
    public AutopilotExplanationReply Explain(MonoTime now)
    {
        AutopilotExplanation explanation = Driver.Explain(Gather(now), now);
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

    private string ProblemOf(AutopilotExplanation explanation)
    {
        List<string> problems = explanation.Problem.Length > 0 ? [explanation.Problem] : [];
        problems.AddRange(Divergence.IsFound ? ["autopilot changes nothing while the leader's own state differs"] : []);
        problems.AddRange(IgnoredSettings.Concat(ConflictingSettings));
        return string.Join("; ", problems);
    }
}
