using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Checks health reports against a condition, and describes a timeout. Its owner sends the requests.</summary>
/// <remarks>All points in time are durations since the wait began.</remarks>
internal sealed class HealthWait(Func<AutopilotState, bool> condition, string conditionText, Duration? limit)
{
    public static readonly Duration Interval = Duration.Milliseconds(100);

    /// <summary>The time for all requests after the limit.</summary>
    public static readonly Duration ExplanationTimeout = Duration.Seconds(2);

    private readonly Func<AutopilotState, bool> _condition = condition ?? throw new ArgumentNullException(nameof(condition));
    private AutopilotState? _report;
    private ReportAges? _ages;
    private Duration _receivedAt;
    private string? _error;

    // The servers without whose response the last report did not meet the condition.
    private string[] _silent = [];

    public Duration Limit { get; } = limit <= Duration.Zero || limit > Duration.Seconds(1_000 * 3_600)
        ? throw new ArgumentOutOfRangeException(nameof(limit), $"limit {limit}: must be above 0 and up to 1000h")
        : limit ?? Duration.Seconds(120);

    /// <summary>
    /// Whether only its ages kept the last report from passing. The owner then reads once more at the limit, so that a report
    /// decides only if a leader still serves it.
    /// </summary>
    public bool NeedsReadAtLimit() => _report is not null && _ages is not null && _condition(_report);

    /// <summary>Records the reply to a read. Returns its report if evidence from after the call meets the condition.</summary>
    public AutopilotState? Observe(ServerReply reply, Duration sentAt, Duration now)
    {
        if (Record(reply, now) is not { } report)
        {
            return null;
        }

        if (_ages is not { } ages)
        {
            return _condition(report) ? report : null;
        }

        // The leader measured the ages after the read was sent, so a delay can only make evidence seem older.
        if (ages.Round >= sentAt || !_condition(report))
        {
            return null;
        }

        AutopilotServerState[] servers = [.. report.Servers.Zip(ages.Responses, (server, age) =>
            age >= sentAt ? server with { Health = server.Health with { Healthy = false } } : server)];
        if (servers.SequenceEqual(report.Servers) || _condition(WithHealthOf(servers, report)))
        {
            return report;
        }

        _silent = [.. report.Servers.Except(servers).Select(static one => AutopilotEngine.NameOf(one.Server))];
        return null;
    }

    /// <summary>Like <see cref="Observe"/>. But if no round has begun since the call, the condition alone decides.</summary>
    public AutopilotState? ObserveAtLimit(ServerReply? reply, Duration sentAt, Duration now)
    {
        if (reply is null)
        {
            return null;
        }

        bool isFromBeforeCall = reply is AutopilotHealthReply { Ages: { } ages } && ages.Round >= sentAt;
        if (!isFromBeforeCall)
        {
            return Observe(reply, sentAt, now);
        }

        return Record(reply, now) is { } report && _condition(report) ? report : null;
    }

    /// <summary>Returns the message for a timeout, given the reply to a request for an explanation, if there was one.</summary>
    public string DescribeTimeout(ServerReply? explanation, Duration now)
    {
        List<string> lines = [$"no health report met the condition within {Limit}: {conditionText}"];
        Duration held = now - _receivedAt;
        string age = _ages is null ? $"at least {held.Rounded()}" : $"{(_ages.Round + held).Rounded()}";
        lines.AddRange(_report is null ? ["last report: none"] : Describe(_report, age));
        if (_silent.Length > 0)
        {
            lines.Add($"it meets the condition only with {string.Join(", ", _silent)}, which did not respond since the call");
        }

        if (_error is not null)
        {
            lines.Add($"the last read failed: {_error}");
        }

        lines.AddRange(explanation is AutopilotExplanationReply reply
            ? Describe(reply.Explanation)
            : [$"autopilot gave no explanation: {(explanation as ErrorReply)?.Text ?? "no leader replied in time"}"]);
        return string.Join('\n', lines);
    }

    private AutopilotState? Record(ServerReply reply, Duration now)
    {
        _error = (reply as ErrorReply)?.Text;
        if (reply is not AutopilotHealthReply { State: { } report, Ages: var ages })
        {
            return null;
        }

        // A user's IOperator may have replaced the state of a real reply.
        _report = report;
        _silent = [];
        _ages = ages?.Responses.Count == report.Servers.Count ? ages : null;
        _receivedAt = now;
        return report;
    }

    // Recomputes what a report derives from the health of its servers.
    private static AutopilotState WithHealthOf(AutopilotServerState[] servers, AutopilotState report)
    {
        SortedSet<ServerId> healthy = [.. servers.Where(static one => one.Health.Healthy).Select(static one => one.Server.Id)];
        int tolerance = AutopilotEngine.FailureTolerance(report.Voters.Count, report.Voters.Count(healthy.Contains));
        RedundancyZone[] zones = [.. report.RedundancyZones.Select(
            zone => zone with { FailureTolerance = Math.Max(0, zone.Servers.Count(healthy.Contains) - 1) })];
        return report with
        {
            Servers = servers,
            Healthy = healthy.Count == servers.Length,
            FailureTolerance = tolerance,
            RedundancyZones = zones,
            OptimisticFailureTolerance = AutopilotPromoter.OptimisticTolerance(tolerance, zones, healthy.Contains),
        };
    }

    private static IEnumerable<string> Describe(AutopilotState report, string age) =>
    [
        $"last report: Healthy {report.Healthy}, FailureTolerance {report.FailureTolerance}, {report.Servers.Count} Servers, "
            + $"{report.Voters.Count} Voters, {report.RedundancyZones.Count} RedundancyZones, Upgrade {report.Upgrade?.Status}"
            + $"; its age is {age}",
        .. report.Servers.Select(Describe).Order(StringComparer.Ordinal),
    ];

    private static string Describe(AutopilotServerState state) =>
        $"  {AutopilotEngine.NameOf(state.Server)}: {state.State}, {state.Server.NodeStatus}, "
        + (state.Health.Healthy ? "healthy" : "unhealthy")
        + string.Concat(state.Server.Meta.Select(static tag => $", {tag.Key}={tag.Value}"));

    private static IEnumerable<string> Describe(AutopilotExplanation explanation) =>
    [
        $"autopilot explains: {explanation.Problem}".TrimEnd(),
        .. explanation.Servers.Select(Describe).Order(StringComparer.Ordinal),
        .. explanation.Notes.Select(static note => $"note: {note}"),
    ];

    private static string Describe(ServerExplanation server) =>
        $"  {AutopilotEngine.NameOf(server.Name, server.Id)}: {server.HealthReason}; "
        + ServerExplanation.Combine(server.Outlook, server.NonVoterReason);
}
