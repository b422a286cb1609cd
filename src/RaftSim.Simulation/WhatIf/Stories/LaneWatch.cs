using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Stories;

/// <summary>The part that a server has in its cluster.</summary>
internal enum LaneRole : byte
{
    /// <summary>It does not exist yet.</summary>
    Absent,

    /// <summary>It was removed, or is not admitted yet.</summary>
    Outside,

    /// <summary>It is a member without a vote.</summary>
    NonVoter,

    /// <summary>It votes.</summary>
    Voter,

    /// <summary>It leads.</summary>
    Leader,
}

/// <summary>What a picture shows of a server.</summary>
/// <param name="Role">Its part.</param>
/// <param name="Trouble">What is really wrong with it.</param>
/// <param name="IsUnhealthy">Whether a leader reports it as unhealthy.</param>
internal readonly record struct LaneState(LaneRole Role, Trouble Trouble, bool IsUnhealthy);

/// <summary>Follows the state of each server, for the picture of a run.</summary>
/// <param name="stage">The cluster.</param>
/// <param name="members">The members.</param>
internal sealed class LaneWatch(Stage stage, MemberWatch members)
{
    private readonly List<(Duration At, int Server, LaneState State)> _changes = [];
    private readonly LaneState[] _states = new LaneState[stage.ServerCount];

    /// <summary>Every change, in order of time.</summary>
    public IReadOnlyList<(Duration At, int Server, LaneState State)> Changes => _changes;

    /// <summary>Notes what has changed since the last look.</summary>
    public void Look(int? leader)
    {
        for (int server = 0; server < _states.Length; server++)
        {
            LaneState state = StateOf(server, leader);
            if (state != _states[server])
            {
                _changes.Add((stage.SinceStart, server, _states[server] = state));
            }
        }
    }

    private LaneState StateOf(int server, int? leader)
    {
        if (members.Find(server) is not { } member)
        {
            return stage.IsHere(server) ? new(LaneRole.Outside, Trouble.None, IsUnhealthy: false) : default;
        }

        LaneRole role = member.IsVoter ? LaneRole.Voter : LaneRole.NonVoter;
        bool isUnhealthy = leader is not null && member.IsHealthy == false;
        return new(server == leader ? LaneRole.Leader : role, members.TroubleOf(member, leader), isUnhealthy);
    }
}
