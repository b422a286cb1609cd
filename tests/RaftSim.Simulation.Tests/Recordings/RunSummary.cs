using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Recordings;

/// <summary>An event of a run.</summary>
/// <param name="Kind">What happened; <see cref="ReportEventKind.WritesResume"/> for the longest wait for a write.</param>
/// <param name="Name">The kind, the role of the server and a count: the same for the same event in another run.</param>
/// <param name="At">Seconds since second 0 of the recording; for the longest wait, its length.</param>
internal sealed record Milestone(ReportEventKind Kind, string Name, decimal At);

/// <summary>What is compared of a run. Recorded runs and reports pass through the same rules.</summary>
/// <param name="run">The recorded run that has the actions and the roles.</param>
/// <param name="longestWait">The longest time without a write.</param>
internal sealed class RunSummary(RecordedRun run, decimal longestWait)
{
    private readonly List<Milestone> _events = [];
    private readonly SortedSet<string> _unhealthy = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _removed = new(StringComparer.Ordinal);

    /// <summary>The events in order of time.</summary>
    public IReadOnlyList<Milestone> Events => _events;

    /// <summary>The events and the longest wait for a write.</summary>
    public IEnumerable<Milestone> Times =>
        [new(ReportEventKind.WritesResume, "longest wait for a write", longestWait), .. _events];

    /// <summary>The leader or its absence, the failure tolerance and the members in the end.</summary>
    public string Outcome { get; private set; } = "";

    /// <summary>The outcome in a few words.</summary>
    public string ShortOutcome { get; private set; } = "";

    /// <summary>Returns the predicted summary of a recorded run.</summary>
    public static RunSummary Of(RunReport report, RecordedRun run)
    {
        RunSummary course = new(run, Seconds(report.Standstill));
        foreach (ReportEvent one in report.Events)
        {
            course.Note(Seconds(one.At) - RecordedRun.Start, one.Kind, NameOf(one.Server));
        }

        return course.End(
            report.Leader is not null, report.HealthSamples[^1].Tolerance, report.Voters.Select(NameOf),
                report.NonVoters.Select(NameOf));

        static decimal Seconds(Duration time) => time.Nanos / 1e9m;

        static string NameOf(int server) => FormattableString.Invariant($"n{server + 1}");
    }

    /// <summary>Adds an event, if it is one that is compared.</summary>
    public void Note(decimal at, ReportEventKind kind, string server)
    {
        // A running server is unhealthy for a moment whenever a machine is 200 ms late, so only the health of one that was
        // taken down is compared.
        bool isDown = run.Actions.Where(action => action.At <= at && action.Server.Equals(server, StringComparison.Ordinal))
            .LastOrDefault(static action => action.Verb is not ("wipe" or "remove")).Verb
            is "kill" or "crash" or "stop" or "pause" or "isolate" or "partition";
        bool counts = kind switch
        {
            ReportEventKind.NewLeader or ReportEventKind.Promoted or ReportEventKind.Admitted or ReportEventKind.Removed => true,
            ReportEventKind.Unhealthy => isDown && !_removed.Contains(server) && _unhealthy.Add(server),
            ReportEventKind.HealthyAgain => !isDown && _unhealthy.Remove(server),
            _ => false,
        };
        if (kind == ReportEventKind.Removed)
        {
            _removed.Add(server);
            _unhealthy.Remove(server);
        }
        else if (kind == ReportEventKind.Admitted && !isDown)
        {
            // A server that is admitted while it is down does not become unhealthy: it has not been healthy yet.
            _removed.Remove(server);
        }

        if (counts)
        {
            // Chance decides which server wins an election.
            string name = kind == ReportEventKind.NewLeader ? $"{kind} #" : $"{kind} {run.RoleOf(server)} #";
            int count = _events.Count(one => one.Name.StartsWith(name, StringComparison.Ordinal)) + 1;
            _events.Add(new(kind, FormattableString.Invariant($"{name}{count}"), at));
        }
    }

    /// <summary>Sets the state in the end.</summary>
    public RunSummary End(bool hasLeader, int tolerance, IEnumerable<string> voters, IEnumerable<string> nonVoters)
    {
        string[] voting = [.. voters];
        string lead = hasLeader ? FormattableString.Invariant($"a leader, tolerance {tolerance}") : "no leader";
        Outcome = $"{lead}, voters [{Roles(voting)}], non-voters [{Roles(nonVoters)}]";
        string count = voting.Length == 1 ? "1 voter" : FormattableString.Invariant($"{voting.Length} voters");
        ShortOutcome = hasLeader ? count : "**no leader**";
        return this;

        string Roles(IEnumerable<string> servers) => string.Join(", ", servers.Select(run.RoleOf).Order(StringComparer.Ordinal));
    }

    /// <summary>Whether another run has the same events in this order. Events within the margin may change places.</summary>
    public bool HasOrderOf(RunSummary other, decimal margin)
    {
        Dictionary<string, decimal> times =
            other.Events.ToDictionary(static one => one.Name, static one => one.At, StringComparer.Ordinal);
        return times.Count == _events.Count && _events.TrueForAll(one => times.ContainsKey(one.Name))
            && _events.TrueForAll(first => _events.TrueForAll(
                second => second.At - first.At <= margin || times[first.Name] <= times[second.Name]));
    }

    /// <summary>The events, for a message.</summary>
    public override string ToString() =>
        string.Join("; ", _events.Select(static one => FormattableString.Invariant($"{one.At:0.0} {one.Name}")));
}
