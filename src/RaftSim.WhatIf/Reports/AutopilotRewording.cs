namespace RaftSim.WhatIf.Reports;

/// <summary>
/// Adapts the names and the tense of autopilot's messages to a report. The report selects events by their code, but quotes their
/// text, because only the text has the details of a refusal.
/// </summary>
internal static class AutopilotRewording
{
    /// <summary>Removes the region suffix from the names in a message.</summary>
    public static string WithoutRegion(string text) => text.Replace(".global", "", StringComparison.Ordinal);

    /// <summary>Turns a refusal about a server into a template in the present tense.</summary>
    public static string OfRefusal(string text, int server) => WithoutRegion(text)
        .Replace($" s{server}:", $" {ReportText.Who}:", StringComparison.Ordinal)
        .Replace("kept ", "autopilot keeps ", StringComparison.Ordinal)
        .Replace("did not ", "autopilot does not ", StringComparison.Ordinal);
}
