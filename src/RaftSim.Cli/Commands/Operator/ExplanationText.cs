using RaftSim.Autopilot;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary>Prints autopilot's explanation: its timing, a row for each server, then the latest events.</summary>
internal static class ExplanationText
{
    private static readonly string[] _headers = ["Server", "State", "Health", "For", "Why", "Next"];

    /// <summary>Prints the explanation. Ages are measured by the leader's clock.</summary>
    public static void Print(ExplanationView view, Terminal terminal)
    {
        TextWriter output = terminal.Out;
        string checkedAt = view.StateTime is { } state ? $"{FormatInterval(state, view.Time)} ago" : "none yet";
        output.WriteLine($"Last health check: {checkedAt}.");
        if (view.NextRound is { } round)
        {
            output.WriteLine($"Next round of actions: in {FormatInterval(view.Time, round)}.");
        }

        if (view.Problem.Length > 0)
        {
            output.WriteOneLine($"Problem: {view.Problem}.");
        }

        foreach (string note in view.Notes ?? [])
        {
            output.WriteOneLine($"Note: {note}");
        }

        output.WriteLine();
        TextTable.Print(terminal, _headers, [.. view.Servers.Select(server => Row(server, view.Time))]);
        output.WriteLine();
        if (view.Events.Count == 0)
        {
            output.WriteLine("No events.");
            return;
        }

        Columns.Print(output, "", [.. view.Events.Select(entry => new[]
        {
            $"{FormatInterval(entry.Time, view.Time)} ago", entry.Kind, entry.Text,
        })]);
    }

    private static string[] Row(ExplainedServer server, DateTimeOffset now) =>
    [
        server.Name.Length > 0 ? server.Name : server.ID,
        server.State,
        server.Healthy ? "healthy" : "unhealthy",
        server.StableSince is { } since ? FormatInterval(since, now) : "",
        server.HealthReason,
        ServerExplanation.Combine(server.Outlook, server.NonVoterReason),
    ];

    // Formats the interval in whole seconds. A negative interval, such as for an overdue round, is clamped to 0.
    private static string FormatInterval(DateTimeOffset from, DateTimeOffset to) =>
        Duration.Seconds(Math.Max(0, (to - from).Ticks / TimeSpan.TicksPerSecond)).ToString();
}
