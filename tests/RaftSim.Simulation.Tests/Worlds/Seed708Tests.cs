#pragma warning disable IDE0005 // The file is self-contained, so it compiles in any project.
using RaftSim;
using RaftSim.Simulation;
using Xunit;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>A failing run, reduced to the decisions that matter.</summary>
public sealed class Seed708Tests
{
    // Regression test for: no violations.
    [Fact]
    public void Seed_708_has_no_violation() =>
        SimWorld.Swarm(708, 3, FaultPlan.Of(FaultKind.Drop, FaultKind.Crash),
            SwarmTraits.Messages
            | SwarmTraits.Pace)
            .WithOnly(
                // s0 crashes
                Decision.Strike(FaultKind.Crash, 1, new Duration(2468637011)),
                // s2 crashes, at 4.13s s2 starts
                Decision.Strike(FaultKind.Crash, 2, new Duration(2883027574)),
                // s1 crashes, at 4.26s s1 starts
                Decision.Strike(FaultKind.Crash, 3, new Duration(3600762864)),
                // at 2.17ms drop of Announcement from s1 to s2
                Decision.Message(FaultKind.Drop, 1, 2, 1),
                // at 2.98ms drop of Announcement from s2 to s0
                Decision.Message(FaultKind.Drop, 2, 0, 1),
                // at 448ms drop of PreVote from s0 to s2
                Decision.Message(FaultKind.Drop, 0, 2, 3),
                // at 181ms s1 receives request 0: a command of 33 bytes
                Decision.Request(1),
                // at 263ms s1 receives request 1: a command of 8 bytes
                Decision.Request(2),
                // at 307ms s2 receives request 2: a command of 26 bytes
                Decision.Request(3))
            .Run(new Duration(20000000000))
            .RequireSuccess();
}
