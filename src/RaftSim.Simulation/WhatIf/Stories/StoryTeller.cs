using System.Globalization;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;
using static RaftSim.Simulation.Stories.StoryText;

namespace RaftSim.Simulation.Stories;

/// <summary>
/// Records a run as an operator would observe it: what happens to servers, what autopilot does, and what the cluster reports. It
/// polls the cluster ten times a second and does not affect the run.
/// </summary>
internal sealed class StoryTeller
{
    private static readonly Duration _restartMax = Duration.Seconds(3);

    private readonly Stage _stage;
    private readonly StoryNotes _notes;
    private readonly MemberWatch _members;
    private readonly LeaderWatch _leaders;
    private readonly HealthWatch _health;
    private readonly WriteWatch _writes;
    private readonly LaneWatch _lanes;
    private readonly List<(Duration At, Strength Strength)> _strengths = [];
    private readonly List<string> _broken = [];
    private readonly SortedDictionary<int, Duration> _restarting = [];
    private Strength _before;
    private bool _isListening;
    private bool _isQuiet;
    private bool _hasLostData;

    /// <summary>Creates the recorder of one run.</summary>
    public StoryTeller(Stage stage)
    {
        _stage = stage;
        _notes = new(stage);
        _members = new(stage, _notes);
        _leaders = new(stage, _notes, _members);
        _health = new(stage, _notes, _members);
        _writes = new(stage, _notes, _members);
        _lanes = new(stage, _members);
    }

    /// <summary>Handles the start of the run.</summary>
    public void Begin()
    {
        _members.Look(_stage.Votes ?? _stage.LastVotes);
        Look();
        _before = _members.StrengthOf(_stage.Leader);
        _notes.IsOpen = _isListening = true;
        _members.NoteAbsent();
        if (_stage.Leader is null)
        {
            _notes.Add(StoryEventKind.NoLeader, "there is no leader");
        }

        _stage.Script.Watch(() =>
        {
            if (_isListening)
            {
                Look();
            }

            return _isListening;
        });
    }

    /// <summary>Suppresses the world's log messages from now on, because the report already contains their cause.</summary>
    public void BeginQuiet() => _isQuiet = true;

    /// <summary>Stops suppressing the world's log messages.</summary>
    public void EndQuiet() => _isQuiet = false;

    /// <summary>Records a scripted action, and suppresses the world's log messages until <see cref="EndQuiet"/>.</summary>
    public void Tell(string form, ReadOnlySpan<int> servers)
    {
        if (!_isListening)
        {
            return;
        }

        BeginQuiet();
        foreach (int server in servers.IsEmpty ? [-1] : servers)
        {
            _restarting[server] = _stage.SinceStart + _restartMax;
            _notes.Add(StoryEventKind.Action, form, server);
        }
    }

    /// <summary>Records a log message of the world, unless the report already contains its cause.</summary>
    public void Said(string what)
    {
        if (!_isListening)
        {
            return;
        }

        string[] words = what.Split(' ', 2);
        if (words[0] is "scenario:")
        {
            _writes.BeforeAction();
        }
        else if (Decision.TryParseServer(words[0], out int server) && !words[1].StartsWith("and ", StringComparison.Ordinal))
        {
            Did(server, words[1]);
        }
        else if (!_isQuiet)
        {
            _notes.Add(StoryEventKind.Action, Rename(WorldWords.OfNetwork(what), _stage.NameOf));
        }
    }

    /// <summary>Handles an event of a server that matters to an operator.</summary>
    public void Raised(in ServerEvent raised)
    {
        if (raised.Kind == ServerEventKind.HealthChanged && !raised.Subject.IsNone)
        {
            _health.Raised(raised);
        }
        else if (raised is { Kind: ServerEventKind.Autopilot, Code: (EventAction.TransferLeadership, EventPhase.Issued, _) })
        {
            string why = Rename(WorldWords.OfServer(raised.Text).Split(": ", 2)[^1], _stage.NameOf);
            _leaders.Transferring(_stage.NumberOf(raised.Subject) ?? -1, $"at autopilot's request, because {why}");
        }
        else if (raised.Kind == ServerEventKind.Autopilot && (_isListening || !_notes.IsOpen))
        {
            _members.Raised(raised);
        }
    }

    /// <summary>Records that the operator requests a leadership transfer to a server.</summary>
    public void Transferring(int to) => _leaders.Transferring(to, "at the operator's request");

    /// <summary>Records a configuration committed by a leader that steps down before the next poll.</summary>
    public void Committed(Configuration? votes)
    {
        if (_isListening && votes is not null)
        {
            _members.Look(votes);
        }
    }

    /// <summary>Records a client's write attempt, and the server that it was sent to, if any.</summary>
    public void WriteSent(int? server = null)
    {
        // While a majority is available, a client whose server cannot reach it would retry on another server.
        bool isAskedInVain = server is int asked && _stage.Leader is int leader
            && (_members.Find(asked) is not { } member || !_members.TroubleOf(member, leader).Answers())
            && _members.SpareOf(leader) >= 0;
        if (_isListening && !isAskedInVain)
        {
            _writes.Sent();
        }
    }

    /// <summary>Records that the cluster has lost committed entries.</summary>
    public void DataLost()
    {
        _hasLostData = true;
        if (_isListening)
        {
            _notes.Add(StoryEventKind.DataLost, "committed data is lost");
        }
    }

    /// <summary>Handles a failed expectation.</summary>
    public void Broke(string what)
    {
        if (_isListening)
        {
            _broken.Add(what);
            _notes.Add(StoryEventKind.Broken, $"not as expected: {what}", -1, " " + what.Split(':')[0]);
        }
    }

    /// <summary>Handles the end of the run.</summary>
    public RunStory End(ulong seed, SimulationResult result)
    {
        Duration end = _stage.SinceStart;
        Duration startedAt = _stage.Now - end;
        if (_isListening)
        {
            Look();
        }

        (_isListening, _notes.IsOpen) = (false, true);
        _leaders.End();
        int? leader = _stage.Leader;
        (string Name, Trouble Trouble)[] troubles = _members.InTrouble(leader, _members.All);
        string state = Describe(leader);
        Strength after = _members.StrengthOf(leader);
        result = Conclude(result, end);
        if (_writes.ResumedAfterEnd is { } more)
        {
            state += $". Writes would resume {RunStory.Round(more)} later";
        }

        StoryEvent[] events = [.. _notes.Events.OrderBy(static one => one.At)];
        StoryReport[] reports = _health.Reports.Count > 0 ? [.. _health.Reports] : [default];
        IReadOnlyList<StoryLine> lines = StoryLines.Make(events, _stage.NameOf, at => ReportAt(reports, at));
        StoryLine last =
            new(end, reports[^1].Health, reports[^1].Tolerance, $"End of the run: {state}.") { RealTolerance = after.Tolerance };
        return new RunStory
        {
            Seed = seed,
            Lines = [.. lines, last],
            ShortLines = [.. StoryLines.FoldFlapping(lines, events), last],
            Broken = _broken,
            Leaderless = TimeOf(reports, end, static report => report.Health == StoryHealth.NoLeader),
            OnTheBrink = TimeOf(reports, end, static report => report.Tolerance == 0),
            HealthyFrom = HealthyFrom(reports),
            StartedAt = startedAt,
            Result = result,
            Events = events,
            Reports = reports,
            Lanes = _lanes.Changes,
            Before = _before,
            After = after,
            Lowest = new(
                _strengths.Select(static one => one.Strength.Voters).Append(after.Voters).Min(),
                _strengths.Select(static one => one.Strength.Tolerance).Append(after.Tolerance).Min()),
            Leader = leader,
            Voters = [.. _members.All.Where(static member => member.IsVoter).Select(static member => member.Number)],
            NonVoters = [.. _members.All.Where(static member => !member.IsVoter).Select(static member => member.Number)],
            LongestOutage = _writes.Longest,
            LostAt = _writes.LostAt,
            LosesData = _hasLostData,
            Removed = [.. _members.Removed.Select(_stage.NameOf)],
            LastTroubles = troubles,
            HiddenTroubles = [.. _health.Hidden.Select(one => (_stage.NameOf(one.Key), one.Value))],
        };
    }

    // Returns the health at the first poll at or after a time.
    private (StoryHealth Health, int Tolerance, int RealTolerance) ReportAt(StoryReport[] reports, Duration time)
    {
        StoryReport report = Array.FindLast(reports, report => report.At < time + Script.LookEvery);
        Strength real = _strengths.FindLast(one => one.At < time + Script.LookEvery).Strength;
        return (report.Health, report.Tolerance, real.Tolerance);
    }

    private static Duration TimeOf(StoryReport[] reports, Duration end, Func<StoryReport, bool> counts) => new(reports.Index()
        .Where(one => counts(one.Item))
        .Sum(one => ((one.Index + 1 < reports.Length ? reports[one.Index + 1].At : end) - one.Item.At).Nanos));

    private static Duration? HealthyFrom(StoryReport[] reports)
    {
        int from = Array.FindLastIndex(reports, static report => report.Health != StoryHealth.Healthy) + 1;
        return from < reports.Length ? reports[from].At : null;
    }

    private void Look()
    {
        int? leader = _stage.Leader;
        _leaders.Look(leader);
        if (_stage.AreVotesCommitted && _stage.Votes is { } votes)
        {
            _members.Look(votes);
        }

        _health.Look(leader);
        _writes.Look(leader);
        _lanes.Look(leader);

        // If the leader is partitioned from the majority, ignore it when computing the resilience of the others.
        Strength strength = _members.StrengthOf(leader is int server && _members.SpareOf(server) >= 0 ? leader : null);
        if (_strengths.Count == 0 || _strengths[^1].Strength != strength)
        {
            _strengths.Add((_stage.SinceStart, strength));
        }
    }

    private void Did(int server, string does)
    {
        if (does is "is asked to stop" or "starts")
        {
            _leaders.Heard(server, does is "starts" ? "has restarted" : "is shutting down");
        }

        // The report already mentions a requested stop and a planned restart.
        bool isKnown = _isQuiet || does is "stops" || does.StartsWith("receives request", StringComparison.Ordinal)
            || (does is "starts" && _restarting.Remove(server, out Duration until) && _stage.SinceStart <= until);
        string deed = Rename(WorldWords.OfDeed(does), _stage.NameOf);
        if (!isKnown && server < _stage.ServerCount)
        {
            _notes.Add(StoryEventKind.Action, $"{Who} {deed}", server);
        }
        else if (!isKnown)
        {
            _notes.Add(StoryEventKind.Action, $"a copy {deed}");
        }
    }

    // Extends the run to determine whether the cluster survives. The returned result includes any violation in that extra time.
    private SimulationResult Conclude(SimulationResult result, Duration end)
    {
        StoryMember[] voters = Array.FindAll(_members.All, static member => member.IsVoter);
        bool isWiped = voters.Count(member => _stage.IsWiped(member.Number, member.Entry)) * 2 > voters.Length;
        try
        {
            if (result.Violation is null)
            {
                _writes.End();
            }
        }
        catch (SimulationFailedException failed)
        {
            result = failed.Result ?? result;
        }

        // No Raft invariant holds if a majority loses its disks, so a violation is then not a bug.
        if (result.Violation is { } violation)
        {
            _writes.Abort(end);
            _hasLostData |= isWiped;
            StoryEvent found = isWiped
                ? _notes.Make(StoryEventKind.DataLost, "committed data is lost, because most voters were wiped")
                : _notes.Make(StoryEventKind.Violation,
                    $"a checker found a violation, which is a bug: {violation.Checker}: {violation.Explanation}");
            _notes.Add(found with { At = end });
        }

        return result;
    }

    private string Describe(int? leader)
    {
        List<string> parts = [leader is int server ? $"{_stage.NameOf(server)} is the leader" : "there is no leader"];
        foreach (IGrouping<bool, StoryMember> group in _members.All.GroupBy(static member => member.IsVoter)
            .OrderBy(static group => !group.Key))
        {
            string[] names = [.. group.Select(member => _stage.NameOf(member.Number))];
            string kind = (group.Key ? "voter" : "non-voter") + (names.Length == 1 ? "" : "s");
            string troubles = Troubles.Describe(_members.InTrouble(leader, group));
            parts.Add(string.Create(CultureInfo.InvariantCulture,
                $"{names.Length} {kind}: {Join(names)}{(troubles.Length > 0 ? ", of which " : "")}{troubles}"));
        }

        return string.Join("; ", parts);
    }
}
