using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>What a server has just done in an election.</summary>
[Flags]
internal enum ElectionSteps
{
    None = 0,

    /// <summary>It has begun a new term as a candidate, and no other server has its vote request yet.</summary>
    Campaigned = 1,

    /// <summary>It has voted, for itself or another server.</summary>
    Voted = 2,

    /// <summary>It has won, and no other server has an entry of its term yet.</summary>
    Won = 4,
}

/// <summary>
/// Finds the steps of elections. The built-in engine shows them in its status. DotNext's status has neither candidates nor votes,
/// and a leader only after its first commit, so there they are found in the messages.
/// </summary>
internal sealed class ElectionTracker(IReadOnlyWorld world)
{
    // The term in which each server campaigns, until it has won.
    private readonly PerServer<Term?> _campaigns = new(static _ => null);

    /// <summary>Returns the steps that a change of a server shows.</summary>
    public ElectionSteps StepsIn(in ServerObservation seen)
    {
        if (!world.Options.Engine.IsBuiltIn)
        {
            // A sole member sends nothing.
            return seen.BecameLeader && seen.Now.Configuration.VoterCount == 1 ? ElectionSteps.Won : ElectionSteps.None;
        }

        bool hasCampaigned = seen.Now.Role == RaftRole.Candidate && seen.Before.Role != RaftRole.Candidate;
        bool hasVoted = seen.Now.Vote != seen.Before.Vote && !seen.Now.Vote.IsNone;
        return (hasCampaigned ? ElectionSteps.Campaigned : ElectionSteps.None)
            | (hasVoted ? ElectionSteps.Voted : ElectionSteps.None)
            | (seen.BecameLeader ? ElectionSteps.Won : ElectionSteps.None);
    }

    /// <summary>Returns the steps that a message shows. Must be called for each one that is sent.</summary>
    public ElectionSteps StepsIn(int from, in Envelope envelope)
    {
        if (world.Options.Engine.IsBuiltIn || world.IsClone(from))
        {
            return ElectionSteps.None;
        }

        ref readonly RaftMessage message = ref envelope.Message.Raft;
        switch (message.Kind)
        {
            case RaftMessageKind.Vote when message.Term != _campaigns[from]:
                _campaigns[from] = message.Term;
                return ElectionSteps.Campaigned | ElectionSteps.Voted;
            case RaftMessageKind.VoteReply when !message.Reject:
                return ElectionSteps.Voted;
            case RaftMessageKind.Append or RaftMessageKind.Snapshot when message.Term == _campaigns[from]:
                _campaigns[from] = null;
                return ElectionSteps.Won;
            default:
                return ElectionSteps.None;
        }
    }
}
