using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Redacts human-readable strings in messages and replies, so that a run does not depend on their wording. It preserves only
/// whether a string is empty, because servers act on that. It drops what only clients read: ages, notes and reasons.
/// </summary>
internal static class TextRedactor
{
    /// <summary>Returns the message with its strings redacted; the same instance if its kind has none.</summary>
    public static ServerMessage Of(ServerMessage message)
    {
        switch (message.Body)
        {
            case Announcement announcement:
                // The positions follow from events that are hashed already.
                return ServerMessage.Of(announcement with
                {
                    Rejection = Of(announcement.Rejection), RejectionReason = default, Committed = default, LastTerm = default,
                });
            case ForwardedReply forwarded:
                ServerReply reply = Of(forwarded.Reply);
                return ReferenceEquals(reply, forwarded.Reply) ? message : ServerMessage.Of(forwarded with { Reply = reply });
            default:
                return message;
        }
    }

    /// <summary>Returns the reply with its strings redacted; the same instance if its kind has none.</summary>
    public static ServerReply Of(ServerReply reply) => reply switch
    {
        ErrorReply error => error with { Text = Of(error.Text) },
        JoinReply join => join with { Error = Of(join.Error), Warning = Of(join.Warning) },
        AutopilotHealthReply health => health with { Ages = null },
        AutopilotExplanationReply { Explanation: var explanation } => new AutopilotExplanationReply(explanation with
        {
            Problem = Of(explanation.Problem),
            Notes = [],
            Servers = [.. explanation.Servers.Select(Of)],
            Events = [.. explanation.Events.Select(static past => past with { Text = Of(past.Text) })],
        }),
        _ => reply,
    };

    private static ServerExplanation Of(ServerExplanation server) =>
        server with { HealthReason = Of(server.HealthReason), Outlook = Of(server.Outlook), NonVoterReason = "" };

    private static string Of(string text) => text.Length == 0 ? "" : "?";
}
