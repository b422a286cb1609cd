using System.Globalization;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using static RaftSim.WhatIf.Reports.ReportText;

namespace RaftSim.WhatIf.Reports;

/// <summary>
/// Records a run as an operator would observe it: what happens to servers, what autopilot does, and what the cluster reports. It
/// polls the cluster ten times a second and does not affect the run.
/// </summary>
internal sealed class ReportRecorder : IScenarioRecorder
{
    private static readonly Duration _restartMax = Duration.Seconds(3);

    private readonly SimBackend _backend;
    private readonly ReportEventLog _log;
    private readonly MemberTracker _members;
    private readonly LeaderTracker _leaders;
    private readonly HealthTracker _health;
    private readonly OutageTracker _outages;
    private readonly TimelineTracker _timeline;
    private readonly List<(Duration At, Resilience Resilience)> _resilience = [];
    private readonly List<string> _unmetExpectations = [];
    private readonly SortedDictionary<int, Duration> _restarting = [];
    private Resilience _before;
    private bool _isListening;
    private bool _isSuppressed;
    private bool _hasLostData;

    /// <summary>Creates the recorder of one run.</summary>
    public ReportRecorder(SimBackend backend)
    {
        _backend = backend;
        _log = new(backend);
        _members = new(backend, _log);
        _leaders = new(backend, _log, _members);
        _health = new(backend, _log, _members);
        _outages = new(backend, _log, _members);
        _timeline = new(backend, _members);
    }

    /// <inheritdoc/>
    public void Begin()
    {
        _members.Poll(_backend.RaftConfig ?? _backend.StoredConfig);
        Poll();
        _before = _members.ResilienceOf(_backend.Leader);
        _isListening = true;
        _log.IsRecording = true;
        _members.RecordEarlierRemovals();
        if (_backend.Leader is null)
        {
            _log.Add(ReportEventKind.NoLeader, "there is no leader");
        }

        _backend.Script.AddPoll(() =>
        {
            if (_isListening)
            {
                Poll();
            }

            return _isListening;
        });
    }

    /// <inheritdoc/>
    public void BeginSuppress() => _isSuppressed = true;

    /// <inheritdoc/>
    public void EndSuppress() => _isSuppressed = false;

    /// <inheritdoc/>
    public void RecordAction(string template, ReadOnlySpan<int> servers)
    {
        if (!_isListening)
        {
            return;
        }

        BeginSuppress();
        const int NoServer = -1;
        ReadOnlySpan<int> subjects = servers.IsEmpty ? [NoServer] : servers;
        foreach (int server in subjects)
        {
            _restarting[server] = _backend.SinceStart + _restartMax;
            _log.Add(ReportEventKind.Action, template, server);
        }
    }

    /// <inheritdoc/>
    public void OnLog(WorldEvent raised)
    {
        if (!_isListening)
        {
            return;
        }

        if (raised.Kind == WorldEventKind.ScenarioStep)
        {
            _outages.BeforeAction();
        }
        else if (raised.Server is int server)
        {
            OnServerAction(server, raised);
        }
        else if (!_isSuppressed)
        {
            _log.Add(ReportEventKind.Action, Rename(raised.Summary, _backend.NameOf));
        }
    }

    /// <inheritdoc/>
    public void OnEvent(in ServerEvent raised)
    {
        if (raised.Kind == ServerEventKind.HealthChanged && !raised.Subject.IsNone)
        {
            _health.OnEvent(raised);
        }
        else if (raised.Kind == ServerEventKind.RoleChanged)
        {
            _leaders.OnRoleChanged();
        }
        else if (raised is { Kind: ServerEventKind.Autopilot, Code: (EventAction.TransferLeadership, EventPhase.Issued, _) })
        {
            string reason = Rename(AutopilotRewording.WithoutRegion(raised.Reason!.Text), _backend.NameOf);
            _leaders.OnTransfer(_backend.NumberOf(raised.Subject) ?? -1, $"at autopilot's request, because {reason}");
        }
        else if (raised.Kind == ServerEventKind.Autopilot && (_isListening || !_log.IsRecording))
        {
            _members.OnEvent(raised);
        }
    }

    /// <inheritdoc/>
    public void OnTransfer(int to) => _leaders.OnTransfer(to, "at the operator's request");

    /// <inheritdoc/>
    public void OnConfigCommitted(Configuration? config)
    {
        if (_isListening && config is not null)
        {
            _members.Poll(config);
        }
    }

    /// <inheritdoc/>
    public void OnWriteSent(int? server = null)
    {
        // While a majority is available, a client whose server cannot reach it would retry on another server.
        bool isUnreachable = server is int target && _backend.Leader is int leader
            && !IsResponsiveMember(target, leader) && _members.QuorumMargin(leader) >= 0;
        if (_isListening && !isUnreachable)
        {
            _outages.OnWriteSent();
        }
    }

    /// <inheritdoc/>
    public void OnDataLost()
    {
        _hasLostData = true;
        if (_isListening)
        {
            _log.Add(ReportEventKind.DataLost, "committed data is lost");
        }
    }

    /// <inheritdoc/>
    public void OnUnmetExpectation(string message)
    {
        if (_isListening)
        {
            _unmetExpectations.Add(message);
            _log.Add(ReportEventKind.UnmetExpectation, $"not as expected: {message}", -1, " " + message.Split(':')[0]);
        }
    }

    /// <summary>Handles the end of the run.</summary>
    public RunReport End(ulong seed, SimulationResult result)
    {
        Duration end = _backend.SinceStart;
        Duration startedAt = _backend.Now - end;
        if (_isListening)
        {
            Poll();
        }

        _isListening = false;
        _log.IsRecording = true;
        _leaders.End();
        int? leader = _backend.Leader;
        (string Name, ServerFault Fault)[] faults = _members.FaultsOf(leader, _members.All);
        string state = Describe(leader);
        Resilience after = _members.ResilienceOf(leader);
        result = CheckSurvival(result, end);
        if (_outages.ResumedAfterEnd is { } delay)
        {
            state += $". Writes would resume {RunReport.Round(delay)} later";
        }

        ReportEvent[] events = [.. _log.Events.OrderBy(static one => one.At)];
        HealthSample[] samples = _health.Samples.Count > 0 ? [.. _health.Samples] : [default];
        IReadOnlyList<ReportLine> lines = ReportLines.Build(events, _backend.NameOf, at => SampleAt(samples, at));
        ReportLine last =
            new(end, samples[^1].Health, samples[^1].Tolerance, $"End of the run: {state}.") { RealTolerance = after.Tolerance };
        return new RunReport
        {
            Seed = seed,
            Lines = [.. lines, last],
            ShortLines = [.. ReportLines.FoldFlapping(lines, events), last],
            Broken = _unmetExpectations,
            Leaderless = TimeOf(samples, end, static sample => sample.Health == ReportedHealth.NoLeader),
            OnTheBrink = TimeOf(samples, end, static sample => sample.Tolerance == 0),
            HealthyFrom = HealthyFrom(samples),
            StartedAt = startedAt,
            Result = result,
            Events = events,
            HealthSamples = samples,
            StateChanges = _timeline.Changes,
            Before = _before,
            After = after,
            Lowest = new(
                _resilience.Select(static one => one.Resilience.Voters).Append(after.Voters).Min(),
                _resilience.Select(static one => one.Resilience.Tolerance).Append(after.Tolerance).Min()),
            Leader = leader,
            Voters = [.. _members.All.Where(static member => member.IsVoter).Select(static member => member.Number)],
            NonVoters = [.. _members.All.Where(static member => !member.IsVoter).Select(static member => member.Number)],
            LongestOutage = _outages.Longest,
            LostAt = _outages.LostAt,
            HasDataLoss = _hasLostData,
            Removed = [.. _members.Removed.Select(_backend.NameOf)],
            Down = [.. _members.Down],
            FinalFaults = faults,
            UndetectedFaults = [.. _health.UndetectedFaults.Select(one => (_backend.NameOf(one.Key), one.Value))],
        };
    }

    // Returns the health at the first poll at or after a time.
    private (ReportedHealth Health, int Tolerance, int RealTolerance) SampleAt(HealthSample[] samples, Duration time)
    {
        HealthSample sample = Array.FindLast(samples, sample => sample.At < time + Script.PollInterval);
        Resilience real = _resilience.FindLast(one => one.At < time + Script.PollInterval).Resilience;
        return (sample.Health, sample.Tolerance, real.Tolerance);
    }

    private bool IsResponsiveMember(int server, int leader) =>
        _members.Find(server) is { } member && _members.FaultOf(member, leader).IsResponsive();

    private static Duration TimeOf(HealthSample[] samples, Duration end, Func<HealthSample, bool> counts)
    {
        Duration total = Duration.Zero;
        for (int i = 0; i < samples.Length; i++)
        {
            if (counts(samples[i]))
            {
                Duration until = i + 1 < samples.Length ? samples[i + 1].At : end;
                total += until - samples[i].At;
            }
        }

        return total;
    }

    private static Duration? HealthyFrom(HealthSample[] samples)
    {
        int from =
            Array.FindLastIndex(samples, static sample => sample.Health is ReportedHealth.NoLeader or ReportedHealth.Unhealthy);
        return samples[^1].Health == ReportedHealth.Healthy
            ? samples.Skip(from + 1).First(static sample => sample.Health == ReportedHealth.Healthy).At
            : null;
    }

    private void Poll()
    {
        int? leader = _backend.Leader;
        _leaders.Poll(leader);
        if (_backend.IsConfigCommitted && _backend.RaftConfig is { } config)
        {
            _members.Poll(config);
        }

        _health.Poll(leader);
        _outages.Poll(leader);
        _timeline.Poll(leader);

        // If the leader is partitioned from the majority, ignore it when computing the resilience of the others.
        bool hasQuorum = leader is int server && _members.QuorumMargin(server) >= 0;
        Resilience resilience = _members.ResilienceOf(hasQuorum ? leader : null);
        if (_resilience.Count == 0 || _resilience[^1].Resilience != resilience)
        {
            _resilience.Add((_backend.SinceStart, resilience));
        }
    }

    private void OnServerAction(int server, WorldEvent raised)
    {
        bool hasStarted = raised.Kind == WorldEventKind.Started;
        if (hasStarted || raised.Kind == WorldEventKind.StopRequested)
        {
            _leaders.OnProcessEvent(server, hasStarted);
        }

        // The report already mentions a requested stop and a planned restart.
        bool isReported = _isSuppressed || raised.Kind is WorldEventKind.Stopped or WorldEventKind.RequestReceived
            || (hasStarted && TryConsumePlannedRestart(server));
        string description = Rename(raised.Summary, _backend.NameOf);
        if (!isReported && server < _backend.ServerCount)
        {
            _log.Add(ReportEventKind.Action, $"{Who} {description}", server);
        }
        else if (!isReported)
        {
            _log.Add(ReportEventKind.Action, $"a copy {description}");
        }
    }

    private bool TryConsumePlannedRestart(int server) =>
        _restarting.Remove(server, out Duration until) && _backend.SinceStart <= until;

    // Extends the run to determine whether the cluster survives. The returned result includes any violation in that extra time.
    private SimulationResult CheckSurvival(SimulationResult result, Duration end)
    {
        TrackedMember[] voters = Array.FindAll(_members.All, static member => member.IsVoter);
        bool isWiped = voters.Count(member => _backend.IsWiped(member.Number, member.Entry)) * 2 > voters.Length;
        try
        {
            if (result.Violation is null)
            {
                _outages.End();
            }
        }
        catch (SimulationFailedException failed)
        {
            result = failed.Result ?? result;
        }

        // No Raft invariant holds if a majority loses its disks, so a violation is then not a bug.
        if (result.Violation is { } violation)
        {
            _outages.Abort(end);
            _hasLostData |= isWiped;
            ReportEvent found = isWiped
                ? _log.Create(ReportEventKind.DataLost, "committed data is lost, because most voters were wiped")
                : _log.Create(ReportEventKind.Violation,
                    $"a checker found a violation, which is a bug: {violation.Checker}: {violation.Explanation}");
            _log.Add(found with { At = end });
        }

        return result;
    }

    private string Describe(int? leader)
    {
        List<string> parts = [leader is int server ? $"{_backend.NameOf(server)} is the leader" : "there is no leader"];
        foreach (IGrouping<bool, TrackedMember> group in _members.All.GroupBy(static member => member.IsVoter)
            .OrderByDescending(static group => group.Key))
        {
            string[] names = [.. group.Select(member => _backend.NameOf(member.Number))];
            string kind = (group.Key ? "voter" : "non-voter") + (names.Length == 1 ? "" : "s");
            string faults = ServerFaults.Describe(_members.FaultsOf(leader, group));
            parts.Add(string.Create(CultureInfo.InvariantCulture,
                $"{names.Length} {kind}: {NameList.Join(names)}{(faults.Length > 0 ? ", of which " : "")}{faults}"));
        }

        return string.Join("; ", parts);
    }
}
