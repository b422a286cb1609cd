using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Formats errors as the messages that Nomad's clients recognize.</summary>
internal static class ErrorText
{
    private const string ForwardedPrefix = "rpc error: ";
    private const string Ellipsis = "...";
    private const int LengthMax = 1_000;

    /// <summary>Returns the message. It has Nomad's RPC prefix if the error was forwarded from the leader.</summary>
    public static string Of(ErrorReply error)
    {
        string text = error.Kind switch
        {
            ServerErrorKind.NoLeader when error.Reason == ReasonCode.Silent => $"the query timed out: {error.Text}",
            ServerErrorKind.NoLeader when error.Reason is ReasonCode.NotInitialized or ReasonCode.Removed
                or ReasonCode.Unavailable => error.Text,
            ServerErrorKind.NoLeader or ServerErrorKind.NotLeader => ErrorPrefix.NoLeader,
            ServerErrorKind.NotReady => "Not ready to serve consistent reads",

            // By these first words, HTTP clients know that they may retry.
            ServerErrorKind.Busy => $"Not ready to serve more requests: {error.Text}",

            // Every other message means that the request had no effect, so this one must be distinguishable.
            ServerErrorKind.OutcomeUnknown when !ErrorPrefix.SaysOutcomeUnknown(error) =>
                $"{ErrorPrefix.OutcomeUnknown}, the change may have happened or may still happen: {error.Text}",
            _ => error.Text.Length > 0 ? error.Text : $"the request failed: {error.Kind}",
        };

        return error.Forwarded ? ForwardedPrefix + text : text;
    }

    /// <summary>
    /// Returns the message for a request that must wait for an upgrade. By its first four words, HTTP clients know that the
    /// request was not executed.
    /// </summary>
    public static string OfUpgrade(ErrorReply error) => $"Not ready to serve until all servers are upgraded: {error.Text}";

    /// <summary>
    /// Sanitizes a message that may quote client input into one line. Control characters are escaped. A long message is
    /// truncated in the middle, because the offending value comes first and the violated rule last.
    /// </summary>
    public static string OneLine(string text) =>
        text.Any(char.IsControl) ? Truncate(string.Concat(Truncate(text).Select(Escape))) : Truncate(text);

    private static string Escape(char c) => char.IsControl(c) ? GoText.Quote($"{c}")[1..^1] : $"{c}";

    private static string Truncate(string text) => text.Length <= LengthMax
        ? text
        : string.Concat(text.AsSpan(0, (LengthMax / 2) - Ellipsis.Length), Ellipsis, text.AsSpan(text.Length - (LengthMax / 2)));
}
