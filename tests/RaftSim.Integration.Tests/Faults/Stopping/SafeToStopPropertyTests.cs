using FsCheck;
using FsCheck.Fluent;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests the stop check in a closed loop: whatever it calls safe is stopped, and writes must continue.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class SafeToStopPropertyTests
{
    private int _stops;

    [Theory]
    [InlineData(StopScenarioRun.Simulator, 300, 5_000)]
    [InlineData(SimulatedDotNext.Name, 30, 500)]
    public async Task Writes_continue_after_every_safe_stop_in_the_simulator(string target, int quick, int full)
    {
        int count = Repeats.Of(quick, full);

        await WritesContinue(target, SimulatedElectionTimeouts).CheckAsync(count);

        Assert.InRange(_stops, count / 4, count);
    }

    // A busy machine delays real elections. The faults last longer than this, so a wrong verdict still fails.
    [Theory]
    [InlineData(Engines.Builtin, 90)]
    [InlineData(Engines.DotNext, 30)]
    public async Task Writes_continue_after_every_safe_stop_on_real_nodes(string engine, int full)
    {
        await WritesContinue(engine, electionTimeouts: static _ => 50).CheckAsync(Repeats.Of(quick: 9, full));

        Assert.NotEqual(0, _stops);
    }

    // Votes can split several times, and often do if the delays are almost too long for the check. With a round trip of 0.75
    // election timeouts, a fifth of the failovers take more than 10, and each further 3 halve that share. One slow disk alone
    // does not have that effect.
    private static int SimulatedElectionTimeouts(StopScenario scenario)
    {
        LastingFault[] delays =
            Array.FindAll(scenario.Faults, static fault => fault.Kind is LastingFaultKind.SlowLink or LastingFaultKind.SlowDisk);
        return delays is not [{ Kind: LastingFaultKind.SlowDisk }] && delays.Any(static fault => fault.IsNearLimit()) ? 50 : 10;
    }

    private Property WritesContinue(string target, Func<StopScenario, int> electionTimeouts) => Prop.ForAll(
        Arb.From(StopScenario.Generator, static scenario => scenario.Shrink()),
        scenario => StopScenarioRun.RunAsync(target, scenario, async run =>
        {
            foreach (StopQuestion question in scenario.Questions)
            {
                if (await run.AskAsync(question) is { IsSafe: true } verdict)
                {
                    Interlocked.Increment(ref _stops);
                    await run.StopAsync(question.Stopping);
                    bool writes = await run.WritesWithinAsync(electionTimeouts(scenario));
                    Assert.True(writes, $"{question}: {verdict}, but no write succeeds");
                    return;
                }
            }
        }).GetAwaiter().GetResult());
}
