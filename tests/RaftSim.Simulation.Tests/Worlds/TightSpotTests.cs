using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the fault <c>tight-spot</c> brings about the states that it is meant for.</summary>
public sealed class TightSpotTests
{
    // Goal: a leader gives up with its own removal uncommitted, and a snapshot replaces a longer log of a server that has led.
    [Fact]
    public void Half_a_removal_and_a_contradicted_tail_are_reached()
    {
        Spots spots = new();
        for (ulong seed = 1; !(spots.HasHalfRemoval && spots.HasContradictedTail); seed++)
        {
            Assert.True(seed <= 20, $"half a removal: {spots.HasHalfRemoval}; a contradicted tail: {spots.HasContradictedTail}");
            SimOptions options = new()
            {
                Configure = (_, usual) => usual with { SnapshotEntries = 40, TrailingEntries = 0 },
                Checkers = [spots],
            };
            new SimWorld(seed, servers: 3, options).WithFaults(FaultPlan.Of(FaultKind.TightSpot))
                .WithWorkload(new Workload { Gap = Duration.Seconds(1) }).Run(Duration.Seconds(40)).RequireSuccess();
        }
    }

    private sealed class Spots : IChecker
    {
        public string Name => "spots";

        public bool HasHalfRemoval { get; private set; }

        public bool HasContradictedTail { get; private set; }

        public void Observe(in ServerObservation observation)
        {
            (RaftStatus before, RaftStatus now) = (observation.Before, observation.Now);
            HasHalfRemoval |= now.Role == RaftRole.PreCandidate && !now.Configuration.Contains(now.Self);
            HasContradictedTail |= now.Snapshot != before.Snapshot && now.LastIndex < before.LastIndex;
        }
    }
}
