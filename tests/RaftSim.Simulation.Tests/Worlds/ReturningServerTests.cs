using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests schedules in which servers return with an outdated configuration.</summary>
[Extended]
public sealed class ReturningServerTests
{
    // s1 misses that s5 replaces s0, and that s3 and s4 leave. It hears of the new voters from s2, and then reaches only s0.
    [Theory]
    [ClassData(typeof(SimEngines))]
    public Task A_removed_server_does_not_vote_for_its_replacement(string engine) => NewTest(engine).RunAsync(new(5, seed: 1,
    [
        FaultStep.Crash(0), FaultStep.Wait(700), FaultStep.Crash(1), FaultStep.Replace(0), FaultStep.Wait(1_500),
        FaultStep.Leave(3), FaultStep.Leave(4), FaultStep.Wait(700), FaultStep.Crash(5), FaultStep.Restart(2),
        FaultStep.RefuseConnections(1, 2), FaultStep.Restart(1), FaultStep.Wait(200), FaultStep.Crash(2), FaultStep.Join(),
        FaultStep.Wait(2_000),
    ]));

    private static FaultTest NewTest(string engine) => new()
    {
        Target = FaultTarget.Simulated(SimEngines.Of(engine)),
        Configure = static options => options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
    };
}
