namespace RaftSim.Autopilot;

/// <summary>What autopilot wants to do with a server.</summary>
public enum AutopilotActionKind : byte
{
    /// <summary>Give a non-voter a vote.</summary>
    Promote,

    /// <summary>Take a voter's vote.</summary>
    Demote,

    /// <summary>Remove a server that membership does not know from the Raft configuration.</summary>
    RemoveStale,

    /// <summary>Make membership forget a failed server, which also removes it from the Raft configuration.</summary>
    RemoveFailed,

    /// <summary>Move leadership to a server.</summary>
    TransferLeadership,
}

/// <summary>One action that autopilot wants.</summary>
/// <param name="Id">The driver's number for the action; the result is reported with it.</param>
/// <param name="Kind">What to do.</param>
/// <param name="Server">The server to do it to.</param>
/// <param name="Name">The server's member name; empty if not known.</param>
/// <param name="Reason">The human-readable reason.</param>
public sealed record AutopilotAction(ulong Id, AutopilotActionKind Kind, ServerId Server, string Name, string Reason)
{
    internal AutopilotAction(AutopilotActionKind kind, ServerId server, string name, Why why)
        : this(0, kind, server, name, why.Text) => ReasonCode = why.Code;

    /// <summary>The reason as a code, for programs.</summary>
    public ReasonCode ReasonCode { get; init; }
}

/// <summary>The kinds of autopilot event.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum AutopilotEventKind : byte
{
    /// <summary>A server or the cluster became healthy or unhealthy.</summary>
    Health,

    /// <summary>An action was issued, done, or failed.</summary>
    Action,

    /// <summary>Something was not done; the event says why.</summary>
    Refusal,
}

/// <summary>Something that autopilot did or did not do, and why.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Server">The server that the event is about; none if it is about the cluster.</param>
/// <param name="Text">One human-readable line.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AutopilotEvent(AutopilotEventKind Kind, ServerId Server, string Text)
{
    /// <summary>The event as a code, for programs.</summary>
    public EventCode Code { get; init; }
}
