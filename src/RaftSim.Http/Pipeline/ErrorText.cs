using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Creates the texts of failed requests that Nomad's clients know.</summary>
internal static class ErrorText
{
    private const string ForwardedPrefix = "rpc error: ";
    private const string UnknownPrefix = "outcome unknown";
    private const string Gap = "...";
    private const int LengthMax = 1_000;

    /// <summary>Returns the text. It has Nomad's prefix if the answering server got the error from the leader.</summary>
    public static string Of(ErrorReply error)
    {
        string text = error.Kind switch
        {
            ServerErrorKind.NoLeader when error.Reason == ReasonCode.Silent => $"the query timed out: {error.Text}",
            ServerErrorKind.NoLeader or ServerErrorKind.NotLeader => "No cluster leader",
            ServerErrorKind.NotReady => "Not ready to serve consistent reads",

            // Every other text means that nothing was done, so this one must differ from all of them.
            ServerErrorKind.OutcomeUnknown
                when !error.Text.StartsWith(UnknownPrefix, StringComparison.OrdinalIgnoreCase) =>
                $"{UnknownPrefix}, the change may have happened or may still happen: {error.Text}",
            _ => error.Text.Length > 0 ? error.Text : $"the request failed: {error.Kind}",
        };

        return error.Forwarded ? ForwardedPrefix + text : text;
    }

    /// <summary>
    /// Makes one line of a text that may quote a request. Control characters are escaped. A long text loses its middle,
    /// because the value comes before the rule.
    /// </summary>
    public static string OneLine(string text) => text.Any(char.IsControl)
        ? Cut(string.Concat(Cut(text).Select(static c => char.IsControl(c) ? GoText.Quote($"{c}")[1..^1] : $"{c}")))
        : Cut(text);

    private static string Cut(string text) => text.Length <= LengthMax
        ? text
        : string.Concat(text.AsSpan(0, (LengthMax / 2) - Gap.Length), Gap, text.AsSpan(text.Length - (LengthMax / 2)));
}
