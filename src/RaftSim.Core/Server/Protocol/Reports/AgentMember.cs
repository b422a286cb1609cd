using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>A server as another one knows it.</summary>
/// <param name="Id">The Raft id.</param>
/// <param name="Node">The member name <c>node.region</c>, or <c>(unknown)</c>.</param>
/// <param name="Address">The Raft address.</param>
/// <param name="Status">Failed: unresponsive and in the configuration. Left: unresponsive and not in it.</param>
internal sealed record AgentMember(ServerId Id, string Node, ServerAddress Address, NodeStatus Status)
{
    /// <summary>Its region.</summary>
    public string Region { get; init; } = "";

    /// <summary>Its version; empty if it is not known.</summary>
    public string Version { get; init; } = "";

    /// <summary>Its <see cref="IStateMachine.CodeVersion"/>; <see langword="null"/> if it is not known.</summary>
    public int? CodeVersion { get; init; }

    /// <summary>The version of its Raft protocol; 0 if it is not known.</summary>
    public int RaftProtocol { get; init; }

    /// <summary>Its tags.</summary>
    public IReadOnlyDictionary<string, string> Meta { get; init; } = SortedTags.Empty;
}
