using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that no id votes twice in a term, even if several servers run on clones of its data directory: all votes of one id
/// that candidates count are for the same candidate (dissertation §3.4). Each clone knows only its own vote. So no vote of a
/// clone may count, and a clone may neither lead nor become a voter. The checker cannot see which votes a candidate counts,
/// but a leader needs a majority, so it must have received one from servers that are not clones.
/// </summary>
/// <param name="isClone">Returns whether a server, by its number, runs on a clone of another server's data directory.</param>
internal sealed class SingleVotePerTerm(Func<int, bool> isClone) : IChecker
{
    private readonly PerServer<ReceivedVotes> _received = new(_ => new ReceivedVotes());
    private readonly Lookup<ServerAddress, int> _clones = new();

    /// <inheritdoc/>
    public string Name => "one-vote";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _received[server].Reset(Term.Zero);

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (isClone(server))
        {
            _clones[envelope.FromAddress] = server;
        }
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        ref readonly RaftMessage vote = ref envelope.Message.Raft;
        if (envelope.Message.Kind != ServerMessageKind.Raft || vote.Kind != RaftMessageKind.VoteReply || vote.Reject)
        {
            return;
        }

        ReceivedVotes received = _received[server];
        if (vote.Term > received.Term)
        {
            received.Reset(vote.Term);
        }

        if (vote.Term == received.Term)
        {
            received.Votes.Add((vote.From, _clones.Contains(envelope.FromAddress)));
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (now.Role == RaftRole.Leader && isClone(observation.Server))
        {
            throw new ViolationException(Name, $"server {observation.Server}, a clone of {now.Self}, leads term {now.Term}");
        }

        if (_clones.Count == 0)
        {
            return;
        }

        if (observation.BecameLeader)
        {
            RequireMajority(observation.Server, now);
        }

        if ((observation.Changes & RaftChanges.Configuration) != RaftChanges.None)
        {
            RequireNoVote(observation.Server, now);
        }
    }

    private void RequireMajority(int server, in RaftStatus leader)
    {
        HasJudged = true;
        ReceivedVotes received = _received[server];
        int votes = 0;
        string clonedId = "";
        foreach (ConfiguredServer voter in leader.Configuration.Servers)
        {
            if (voter.Suffrage != Suffrage.Voter)
            {
                continue;
            }

            bool hasVoted =
                voter.Id == leader.Self || (received.Term == leader.Term && received.Votes.Contains((voter.Id, false)));
            if (hasVoted)
            {
                votes++;
            }

            if (!hasVoted && received.Votes.Contains((voter.Id, true)))
            {
                clonedId = voter.Id.Value;
            }
        }

        if (votes < ReferenceRules.Majority(leader.Configuration) && clonedId.Length > 0)
        {
            throw new ViolationException(Name, $"server {server} leads term {leader.Term} by the vote of a clone of {clonedId}, "
                + "which may vote for another server itself");
        }
    }

    private void RequireNoVote(int server, in RaftStatus now)
    {
        foreach (ConfiguredServer member in now.Configuration.Servers)
        {
            if (member.Suffrage == Suffrage.Voter && _clones.Contains(member.Address))
            {
                throw new ViolationException(Name, $"the configuration of index {now.ConfigurationIndex} of server {server} has "
                    + $"a clone of {member.Id} at {member.Address} as a voter");
            }
        }
    }

    // The votes for a server in the newest term for which it has received any.
    private sealed class ReceivedVotes
    {
        public Term Term { get; private set; }

        public List<(ServerId Voter, bool IsClone)> Votes { get; } = [];

        public void Reset(Term term)
        {
            Term = term;
            Votes.Clear();
        }
    }
}
