using System.Globalization;
using System.Text.RegularExpressions;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Recordings;

/// <summary>
/// One run of a real cluster, in the format of tests/compat/WhatIf/README.md, and the scenario that describes it.
/// </summary>
internal sealed partial class RecordedRun
{
    /// <summary>The scenario time that corresponds to second 0 of a recording.</summary>
    public const decimal Start = 10;

    private readonly string[] _cluster;
    private readonly (decimal At, string Source, string Text)[] _lines;
    private readonly string _leader;
    private readonly decimal _length;
    private readonly decimal _longestWait;

    private RecordedRun(string cluster, string run)
    {
        _cluster = cluster.Split('\n');
        string[] lines = run.TrimEnd().Split('\n');
        Match title = Title().Match(lines[0]);
        Assert.True(title.Success, $"not the title of a run: {lines[0]}");
        _leader = title.Groups["leader"].Value;
        _length = Number(title, "length");
        _longestWait = Number(title, "wait");
        _lines =
        [
            .. lines[1..].Select(static line => line.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries))
                .Select(static words => (decimal.Parse(words[0], CultureInfo.InvariantCulture), words[1], words[2].Trim())),
        ];
        IsBusy = title.Groups["load"].Success && Number(title, "load") > 20;
        Actions =
        [
            .. Steps.SelectMany(step =>
                (step.Words is ["heal"] ? Founders : step.Words[1..]).Select(server => (step.At, step.Words[0], server))),
        ];
    }

    /// <summary>Whether the machine was so busy that servers took seconds to start.</summary>
    public bool IsBusy { get; }

    /// <summary>What was done to the servers, in whole seconds.</summary>
    public IReadOnlyList<(decimal At, string Verb, string Server)> Actions { get; }

    /// <summary>The scenario of this run. It has the cluster at second 0 and the actions, and nothing that followed.</summary>
    public string ScenarioText => string.Join(
        '\n',
        [
            .. _cluster, $"leads {_leader}", .. FirstNonVoters.Select(static server => $"waiting {server}"),
            FormattableString.Invariant($"for {Start + _length}s"),
            .. Steps.Where(static step => step.Words[0] is not "resume").Select(LineOf),
        ]);

    private IEnumerable<(decimal At, string[] Words)> Steps => _lines.Where(static line => line.Source is "action")
        .Select(static line => (Math.Round(line.At), line.Text.Split(' ')));

    private string[] Founders => _cluster.Single(static line => line.StartsWith("servers ", StringComparison.Ordinal))
        .Split(' ')[1..];

    private string[] FirstNonVoters =>
        List(_lines.LastOrDefault(static line => line is { At: < 0, Source: "raft" }).Text ?? "", "nonvoters");

    /// <summary>Reads the runs of a recording.</summary>
    public static RecordedRun[] ReadAll(string recording)
    {
        string[] parts = recording.ReplaceLineEndings("\n").Split("\n\n");
        return [.. parts[1..].Select(run => new RecordedRun(parts[0], run))];
    }

    /// <summary>
    /// Describes a server without its name. Servers with the same role are interchangeable: chance decides which of them
    /// is removed first, for example.
    /// </summary>
    public string RoleOf(string server)
    {
        string other = FirstNonVoters.Contains(server, StringComparer.Ordinal) ? "non-voter" : "server";
        string first = server.Equals(_leader, StringComparison.Ordinal) ? "leader" : other;
        IEnumerable<string> actions = Actions.Where(action => action.Server.Equals(server, StringComparison.Ordinal))
            .Select(static action => FormattableString.Invariant($"{action.Verb} at {action.At}"));
        return string.Join('/', [first, .. actions]);
    }

    /// <summary>What the real cluster did.</summary>
    public RunSummary Observe()
    {
        RunSummary course = new(this, _longestWait);
        string leader = _leader;
        string[] nonVoters = FirstNonVoters;
        string[] voters = [.. Founders.Except(nonVoters, StringComparer.Ordinal)];
        int tolerance = 0;
        foreach ((decimal at, string source, string text) in _lines)
        {
            if (source is "raft" && at >= 0)
            {
                string[] members = [.. List(text, "voters"), .. List(text, "nonvoters")];
                Note(at, ReportEventKind.NewLeader, List(text, "leader"), [leader]);
                Note(at, ReportEventKind.Admitted, members, [.. voters, .. nonVoters]);
                Note(at, ReportEventKind.Promoted, List(text, "voters"), voters);
                Note(at, ReportEventKind.Removed, [.. voters, .. nonVoters], members);
                leader = string.Concat(List(text, "leader"));
                voters = List(text, "voters");
                nonVoters = List(text, "nonvoters");
            }
            else if (Health().Match(text) is { Success: true } health)
            {
                // A new leader first answers 429 without any servers.
                string[] unhealthy = List(text, "unhealthy");
                bool isReport = unhealthy.Length > 0 || text.StartsWith("200", StringComparison.Ordinal);
                Note(at, ReportEventKind.Unhealthy, unhealthy, []);
                Note(at, ReportEventKind.HealthyAgain, isReport ? [.. voters, .. nonVoters] : [], unhealthy);
                tolerance = (int)Number(health, "tolerance");
            }
        }

        return course.End(leader.Length > 0, tolerance, voters, nonVoters);

        void Note(decimal at, ReportEventKind kind, string[] servers, string[] except)
        {
            foreach (string server in servers.Except(except, StringComparer.Ordinal))
            {
                course.Note(at, kind, server);
            }
        }
    }

    private string LineOf((decimal At, string[] Words) step)
    {
        string what = step.Words switch
        {
            ["add", .. var added] => $"add {added.Length}",
            ["remove", string gone] => $"remove leader {gone}",
            ["pause", string paused] => FormattableString.Invariant($"pause {paused} {ResumedAt(paused) - step.At}s"),
            _ => string.Join(' ', step.Words),
        };
        return FormattableString.Invariant($"at {Start + step.At}s {what}");

        decimal ResumedAt(string server) =>
            Actions.First(later => later.At > step.At && later.Server.Equals(server, StringComparison.Ordinal)).At;
    }

    private static string[] List(string text, string name) => $" {text}".Split($" {name}=[") is [_, string rest]
        ? rest[..rest.IndexOf(']', StringComparison.Ordinal)].Split(", ", StringSplitOptions.RemoveEmptyEntries)
        : [];

    private static decimal Number(Match match, string name) =>
        decimal.Parse(match.Groups[name].Value, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        @"^run: leader (?<leader>\w+), watched for (?<length>\d+) s, longest time without a write (?<wait>[\d.]+) s"
            + @"(, load (?<load>[\d.]+))?",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Title();

    [GeneratedRegex(@"^\d+ tolerance=(?<tolerance>\d+)")]
    private static partial Regex Health();
}
