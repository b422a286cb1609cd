namespace RaftSim.Server;

/// <summary>The entries of a leader's roster that have changed between two of its versions.</summary>
/// <param name="Since">The version that the receiver must have; 0 for any.</param>
/// <param name="Through">The receiver's version after applying the delta.</param>
/// <param name="Members">The entries.</param>
internal sealed record RosterDelta(ulong Since, ulong Through, IReadOnlyList<AgentMember> Members);
