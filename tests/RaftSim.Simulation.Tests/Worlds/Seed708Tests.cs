#pragma warning disable IDE0005 // The file is self-contained, so it compiles in any project.
using RaftSim.Simulation;
using Xunit;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>A failing run, reduced to the decisions that matter.</summary>
public sealed class Seed708Tests
{
    // Regression test for: no violations.
    [Fact]
    public void Seed_708_has_no_violation() =>
        SimScenario.Parse("""
            # no violations
            seed 708
            swarm
            calm messages pace
            faults drop,crash
            for 20s
            only strike crash 1 at 2.468637011s  # s0 crashes
            only strike crash 2 at 2.883027574s  # s2 crashes, at 4.13s s2 starts
            only strike crash 3 at 3.600762864s  # s1 crashes, at 4.26s s1 starts
            only message drop s1 s2 1  # at 2.17ms drop of Announcement from s1 to s2
            only message drop s2 s0 1  # at 2.98ms drop of Announcement from s2 to s0
            only message drop s0 s2 3  # at 448ms drop of PreVote from s0 to s2
            only request 1  # at 181ms s1 receives request 0: a command of 33 bytes
            only request 2  # at 263ms s1 receives request 1: a command of 8 bytes
            only request 3  # at 307ms s2 receives request 2: a command of 26 bytes with the key "key 0"
            """)
            .Run()
            .RequireSuccess();
}
