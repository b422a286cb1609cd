namespace RaftSim.Autopilot;

/// <summary>How old the evidence in a health report is. Ages, unlike times, need no synchronized clocks.</summary>
/// <param name="Round">The time since the report's round of stats requests began.</param>
/// <param name="Responses">
/// For each of the report's servers, the age of the latest request to which it has responded; the largest duration for none.
/// </param>
internal sealed record ReportAges(Duration Round, IReadOnlyList<Duration> Responses);
