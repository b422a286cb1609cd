namespace RaftSim.Server;

/// <summary>
/// The prefixes of <see cref="ErrorReply.Text"/> that are part of the protocol and must never change. Clients match them, and in
/// an error forwarded from another server, no field tells what the text already says.
/// </summary>
internal static class ErrorPrefix
{
    public const string NoLeader = "No cluster leader";
    public const string NoLeaderWithCauses = NoLeader + ": ";
    public const string OutcomeUnknown = "outcome unknown";

    public static bool ExplainsNoLeader(ErrorReply error) =>
        error.Kind == ServerErrorKind.NoLeader && error.Text.StartsWith(NoLeaderWithCauses, StringComparison.Ordinal);

    /// <summary>Returns what follows <see cref="NoLeaderWithCauses"/>; <see langword="null"/> for any other text.</summary>
    public static string? CausesOf(string text) =>
        text.StartsWith(NoLeaderWithCauses, StringComparison.Ordinal) ? text[NoLeaderWithCauses.Length..] : null;

    public static bool SaysOutcomeUnknown(ErrorReply error) =>
        error.Text.StartsWith(OutcomeUnknown, StringComparison.OrdinalIgnoreCase);
}
