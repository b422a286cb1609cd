using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Checks health reports against a condition, and describes a timeout. Its owner sends the requests.</summary>
internal sealed class HealthWait(Func<AutopilotState, bool> condition, string conditionText, Duration? limit)
{
    public static readonly Duration Interval = Duration.Milliseconds(100);
    public static readonly Duration ExplanationTimeout = Duration.Seconds(2);

    private readonly Func<AutopilotState, bool> _condition = condition ?? throw new ArgumentNullException(nameof(condition));
    private AutopilotState? _report;
    private string? _error;

    public Duration Limit { get; } = limit <= Duration.Zero || limit > Duration.Seconds(1_000 * 3_600)
        ? throw new ArgumentOutOfRangeException(nameof(limit), $"limit {limit}: must be above 0 and up to 1000h")
        : limit ?? Duration.Seconds(120);

    /// <summary>Records the reply to a read. Returns its report if that meets the condition.</summary>
    public AutopilotState? Observe(ServerReply reply)
    {
        _error = (reply as ErrorReply)?.Text;
        if (reply is not AutopilotHealthReply { State: { } report })
        {
            return null;
        }

        _report = report;
        return _condition(report) ? report : null;
    }

    /// <summary>Returns the message for a timeout, given the reply to a request for an explanation, if there was one.</summary>
    public string DescribeTimeout(ServerReply? explanation)
    {
        List<string> lines = [$"no health report met the condition within {Limit}: {conditionText}"];
        lines.AddRange(_report is null ? ["last report: none"] : Describe(_report));
        if (_error is not null)
        {
            lines.Add($"the last read failed: {_error}");
        }

        lines.AddRange(explanation is AutopilotExplanationReply reply
            ? Describe(reply.Explanation)
            : [$"autopilot gave no explanation: {(explanation as ErrorReply)?.Text ?? "no leader replied in time"}"]);
        return string.Join('\n', lines);
    }

    private static IEnumerable<string> Describe(AutopilotState report) =>
    [
        $"last report: Healthy {report.Healthy}, FailureTolerance {report.FailureTolerance}, {report.Servers.Count} Servers, "
            + $"{report.Voters.Count} Voters, {report.RedundancyZones.Count} RedundancyZones, Upgrade {report.Upgrade?.Status}",
        .. report.Servers.Select(Describe).Order(StringComparer.Ordinal),
    ];

    private static string Describe(AutopilotServerState state) =>
        $"  {NameOf(state.Server.Name, state.Server.Id)}: {state.State}, {state.Server.NodeStatus}, "
        + (state.Health.Healthy ? "healthy" : "unhealthy")
        + string.Concat(state.Server.Meta.Select(static tag => $", {tag.Key}={tag.Value}"));

    private static IEnumerable<string> Describe(AutopilotExplanation explanation) =>
    [
        $"autopilot explains: {explanation.Problem}".TrimEnd(),
        .. explanation.Servers
            .Select(static server => $"  {NameOf(server.Name, server.Id)}: {server.HealthReason}; {server.Outlook}")
            .Order(StringComparer.Ordinal),
    ];

    private static string NameOf(string name, ServerId id) => name.Length > 0 ? name : id.ToString();
}
