using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

/// <summary>A server's role in its cluster.</summary>
internal enum TimelineRole : byte
{
    /// <summary>It does not exist yet.</summary>
    NotYetAdded,

    /// <summary>It was removed, or is not admitted yet.</summary>
    NonMember,

    /// <summary>It is a non-voting member.</summary>
    NonVoter,

    /// <summary>It is a voter.</summary>
    Voter,

    /// <summary>It is the leader.</summary>
    Leader,
}

/// <summary>The state of a server in its row of the timeline chart.</summary>
/// <param name="Role">Its role.</param>
/// <param name="Fault">Its actual fault, if any.</param>
/// <param name="IsUnhealthy">Whether a leader reports it as unhealthy.</param>
internal readonly record struct TimelineStatus(TimelineRole Role, ServerFault Fault, bool IsUnhealthy);

/// <summary>Tracks the state of each server, for the timeline chart of a run.</summary>
/// <param name="backend">The cluster.</param>
/// <param name="members">The members.</param>
internal sealed class TimelineTracker(SimBackend backend, MemberTracker members)
{
    private readonly List<(Duration At, int Server, TimelineStatus State)> _changes = [];
    private readonly TimelineStatus[] _states = new TimelineStatus[backend.ServerCount];

    /// <summary>Every change, in order of time.</summary>
    public IReadOnlyList<(Duration At, int Server, TimelineStatus State)> Changes => _changes;

    /// <summary>Records the changes since the last poll.</summary>
    public void Poll(int? leader)
    {
        for (int server = 0; server < _states.Length; server++)
        {
            TimelineStatus state = StateOf(server, leader);
            if (state != _states[server])
            {
                _states[server] = state;
                _changes.Add((backend.SinceStart, server, state));
            }
        }
    }

    private TimelineStatus StateOf(int server, int? leader)
    {
        if (members.Find(server) is not { } member)
        {
            return backend.IsPresent(server) ? new(TimelineRole.NonMember, ServerFault.None, IsUnhealthy: false) : default;
        }

        TimelineRole role = member.IsVoter ? TimelineRole.Voter : TimelineRole.NonVoter;
        bool isUnhealthy = leader is not null && member.IsHealthy == false;
        return new(server == leader ? TimelineRole.Leader : role, members.FaultOf(member, leader), isUnhealthy);
    }
}
