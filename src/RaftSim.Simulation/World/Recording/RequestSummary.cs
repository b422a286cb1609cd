using RaftSim.Server;

namespace RaftSim.Simulation.Recording;

/// <summary>The outcome of a request. The page's scripts depend on the values.</summary>
internal enum RecordedOutcome : byte
{
    /// <summary>No reply yet.</summary>
    Pending = 0,

    /// <summary>A command was acknowledged.</summary>
    Acknowledged = 1,

    /// <summary>A request other than a command succeeded.</summary>
    Replied = 2,

    /// <summary>The request failed without any effect.</summary>
    Rejected = 3,

    /// <summary>The request may or may not have taken effect.</summary>
    Unknown = 4,

    /// <summary>The server stopped before it replied.</summary>
    Lost = 5,
}

/// <summary>Classifies and summarizes requests and replies for the timeline page.</summary>
internal static class RequestSummary
{
    /// <summary>Returns the outcome of a request.</summary>
    public static RecordedOutcome OutcomeOf(SimRequest request) => request.Reply switch
    {
        null => request.IsLost ? RecordedOutcome.Lost : RecordedOutcome.Pending,
        CommandReply => RecordedOutcome.Acknowledged,
        ErrorReply { Kind: ServerErrorKind.OutcomeUnknown or ServerErrorKind.SessionGone } => RecordedOutcome.Unknown,
        ErrorReply => RecordedOutcome.Rejected,
        _ => RecordedOutcome.Replied,
    };

    /// <summary>Returns a short summary of a reply.</summary>
    public static string Summarize(ServerReply reply) => reply switch
    {
        CommandReply command => $"applied at {command.Index}",
        QueryReply query => $"as of {query.Index}",
        SessionReply session => $"session {session.Session}",
        SetAutopilotConfigReply set => set.Applied ? "settings written" : "settings not written: the index does not match",
        ErrorReply error => $"{error.Kind}: {error.Text}",
        DoneReply => "done",
        _ => reply.GetType().Name,
    };
}
