using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>An item of <see cref="SimWorld.ServerEvents"/>: an event, with its time and the server that raised it.</summary>
public sealed class SimServerEvent
{
    internal SimServerEvent() { }

    /// <summary>When it was raised, since the start of the world, like <see cref="SimWorld.Now"/>.</summary>
    public Duration Time { get; internal init; }

    /// <summary>The number of the server that raised it. For autopilot's events, that is the leader of that time.</summary>
    public int Server { get; internal init; }

    /// <summary>The whole event, with its kind, text and term.</summary>
    public ServerEvent Event { get; internal init; }

    /// <summary>
    /// What happened: <c>e.Code is { Action: EventAction.RemoveFailed, Phase: EventPhase.Done }</c> is a prune. Match the phase,
    /// because the same action is also <c>Refused</c> and <c>Issued</c>. Likewise <c>Promote</c>, <c>Demote</c>, and <c>Lead</c>
    /// for a won election. <c>JudgeHealth</c> is <c>Failed</c> when the subject becomes unhealthy, and <c>Done</c> when it heals.
    /// </summary>
    public EventCode Code => Event.Code;

    /// <summary>
    /// The id of the server that the event is about, such as the pruned one: <c>e.Subject == world.Status(2).Self</c>. None if it
    /// is about the whole cluster, or about the <see cref="Server"/> that raised it, as for an election.
    /// </summary>
    public ServerId Subject => Event.Subject;

    /// <summary>Returns one human-readable line with the time, the server, the text and the code.</summary>
    public override string ToString() => $"{Time.Rounded()} s{Server}: {Event.Text} [{Code.Action} {Code.Phase}]";
}
