using System.Globalization;
using RaftSim.Raft;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Stories;

/// <summary>
/// Records a run as an operator would observe it: what happens to servers, what autopilot does, and what the cluster
/// reports. It observes the world ten times a second and does not affect the run.
/// </summary>
/// <param name="stage">The cluster.</param>
internal sealed partial class StoryTeller(Stage stage)
{
    // A shorter time without a leader is reported only at its end.
    private static readonly Duration _shortGap = Duration.Seconds(3);

    private readonly List<StoryEvent> _events = [];
    private readonly List<(Duration At, StoryHealth Health, int Tolerance)> _reports = [];
    private readonly List<string> _broken = [];
    private readonly SortedDictionary<int, Duration> _restarting = [];
    private bool _hasBegun;
    private bool _isQuiet;
    private Duration _leaderless;
    private Duration _onTheBrink;
    private Duration? _healthyFrom = Duration.Zero;

    /// <summary>Handles the start of the run.</summary>
    public void Begin()
    {
        Look();
        _events.Clear();
        _hasBegun = true;
        stage.Script.Watch(() =>
        {
            Look();
            return true;
        });
    }

    /// <summary>Ignores the reports of the world from now on, because the story already contains their cause.</summary>
    public void BeginQuiet() => _isQuiet = true;

    /// <summary>Records the reports of the world again.</summary>
    public void EndQuiet() => _isQuiet = false;

    /// <summary>
    /// Records a planned action, instead of everything that the world reports until <see cref="EndQuiet"/>.
    /// </summary>
    public void Tell(string form, ReadOnlySpan<int> servers)
    {
        BeginQuiet();
        foreach (int server in servers)
        {
            _restarting[server] = stage.SinceStart + _shortGap;
            Add(form, server, "");
        }

        if (servers.IsEmpty)
        {
            Add(form, -1, "");
        }
    }

    /// <summary>Records a report of the world, unless the story already contains its cause.</summary>
    public void Said(string what)
    {
        if (!_hasBegun || _isQuiet || what.StartsWith("scenario: ", StringComparison.Ordinal))
        {
            return;
        }

        string[] words = what.Split(' ', 2);
        if (!Decision.TryParseServer(words[0], out int server) || words[1].StartsWith("and ", StringComparison.Ordinal))
        {
            Add(StoryText.Rename(what, stage.NameOf), -1, "");
            return;
        }

        // The story already mentions a requested stop and a planned restart.
        string does = words[1].Split("; unsynced data: ")[0];
        bool isKnown = does is "stops" || does.StartsWith("receives request", StringComparison.Ordinal)
            || (does is "starts" && _restarting.TryGetValue(server, out Duration until) && stage.SinceStart <= until);
        if (!isKnown)
        {
            Add($"{StoryText.Who} {(does is "is asked to stop" ? "stops" : does)}", server, "");
        }
    }

    /// <summary>Handles a failed expectation.</summary>
    public void Broke(string what)
    {
        _broken.Add(what);
        Add($"not as expected: {what}", -1, "broken");
    }

    /// <summary>Handles the end of the run.</summary>
    public RunStory End(ulong seed, SimulationResult result)
    {
        Duration end = stage.SinceStart;
        if (_lostAt is { } lost && end - lost < _shortGap)
        {
            _events.Add(new(lost, "there is no leader", -1, "leaderless"));
        }

        if (result.Violation is { } violation)
        {
            Add($"a checker found a violation, which is a bug: {violation.Checker}: {violation.Explanation}", -1, "violation");
        }

        (StoryHealth Health, int Tolerance) last = ReportAt(end);
        string course = string.Join(' ', _events.Where(one => one.Key.Length > 0).GroupBy(one => one.Key, StringComparer.Ordinal)
            .OrderBy(group => group.Key, StringComparer.Ordinal)
            .Select(group => $"{group.Key}:{group.Select(one => one.Server).Distinct().Count()}"));
        IReadOnlyList<StoryLine> lines = StoryLines.Make(_events, stage.NameOf, ReportAt);
        return new RunStory
        {
            Seed = seed,
            Lines = [.. lines, new StoryLine(end, last.Health, last.Tolerance, $"End of the run: {Describe()}.")],
            Broken = _broken,
            Leaderless = _leaderless,
            OnTheBrink = _onTheBrink,
            HealthyFrom = _healthyFrom,
            StartedAt = stage.Now - end,
            Result = result,
            Course = string.Create(CultureInfo.InvariantCulture, $"{course} {last} {Voters.Count()}"),
        };
    }

    private IEnumerable<int> Voters => Members.Where(member => member.Suffrage == Suffrage.Voter)
        .Select(member => stage.NumberOf(member.Id) ?? -1).Where(server => server >= 0).Order();

    private IEnumerable<ConfiguredServer> Members => _votes?.Servers.ToArray() ?? [];

    private string Describe()
    {
        int[] voters = [.. Voters];
        string[] down = [.. voters.Where(server => !stage.IsUp(server)).Select(stage.NameOf)];
        string leads = stage.Leader is int leader ? $"{stage.NameOf(leader)} is the leader" : "there is no leader";
        string votes = string.Create(CultureInfo.InvariantCulture, $"{voters.Length} voter{(voters.Length == 1 ? "" : "s")}");
        string missing = down.Length == 0 ? "" : $", of which {StoryText.Join(down)} {(down.Length > 1 ? "are" : "is")} down";
        return $"{leads}; {votes}: {StoryText.Join([.. voters.Select(stage.NameOf)])}{missing}";
    }

    private void Add(string form, int server, string key) => _events.Add(new(stage.SinceStart, form, server, key));

    private (StoryHealth Health, int Tolerance) ReportAt(Duration time)
    {
        (_, StoryHealth health, int tolerance) = _reports.FindLast(report => report.At <= time + Script.LookEvery);
        return (health, tolerance);
    }
}
