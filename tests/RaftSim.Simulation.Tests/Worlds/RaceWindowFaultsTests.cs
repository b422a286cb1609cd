using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the fault <c>tight-spot</c> brings about the states that it is meant for.</summary>
public sealed class RaceWindowFaultsTests
{
    // A leader gives up with its own removal uncommitted, a snapshot replaces a longer log of a server that has led, and a
    // candidate receives a vote of an earlier term.
    [Fact]
    public void An_uncommitted_self_removal_a_conflicting_tail_and_a_late_vote_are_reached()
    {
        RaceObserver spots = new();
        for (ulong seed = 1; spots is not { HasPendingRemoval: true, HasConflictingTail: true, HasLateVote: true }; seed++)
        {
            Assert.True(
                seed <= 20,
                $"half a removal: {spots.HasPendingRemoval}; a contradicted tail: {spots.HasConflictingTail}; "
                + $"a late vote: {spots.HasLateVote}");
            SimOptions options = new()
            {
                Configure = (_, usual) => usual with { SnapshotEntries = 40, TrailingEntries = 0 },
                Checkers = [spots],
            };
            new SimWorld(seed, servers: 3, options).WithFaults(FaultPlan.Of(FaultKind.TightSpot))
                .WithWorkload(new Workload { Gap = Duration.Seconds(1) }).Run(Duration.Seconds(40)).RequireSuccess();
        }
    }

    private sealed class RaceObserver : IChecker
    {
        private readonly RaftStatus[] _statuses = new RaftStatus[3];

        public string Name => "spots";

        public bool HasLateVote { get; private set; }

        public bool HasPendingRemoval { get; private set; }

        public bool HasConflictingTail { get; private set; }

        public void Received(int server, in Envelope envelope) => HasLateVote |= _statuses[server].Role == RaftRole.Candidate
            && envelope.Message is { Kind: ServerMessageKind.Raft, Raft: { Kind: RaftMessageKind.VoteReply, Reject: false } vote }
            && vote.Term < _statuses[server].Term;

        public void Observe(in ServerObservation observation)
        {
            _statuses[observation.Server] = observation.Now;
            RaftStatus before = observation.Before;
            RaftStatus now = observation.Now;
            HasPendingRemoval |= now.Role == RaftRole.PreCandidate && !now.Configuration.Contains(now.Self);
            HasConflictingTail |= now.Snapshot != before.Snapshot && now.LastIndex < before.LastIndex;
        }
    }
}
