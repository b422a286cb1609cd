using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;
using static RaftSim.Integration.Tests.Faults.StopScenarioRun;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests the stop check and health, mostly on real nodes. Each expectation holds whichever server leads.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class StopVerdictTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public Task Any_one_of_three_is_safe_to_stop_under_load(string engine) => RunAsync(engine, new(3, [], []), async run =>
    {
        for (int asked = 0; asked < 3; asked++)
        {
            for (int stopping = 0; stopping < 3; stopping++)
            {
                await AwaitVerdictAsync(run, new(asked, stopping), StopVerdictKind.Safe);
            }
        }
    });

    [Theory]
    [InlineData(Engines.Builtin, LastingFaultKind.CutLink)]
    [InlineData(Engines.Builtin, LastingFaultKind.HungStateMachine)]
    [InlineData(SimulatedDotNext.Name, LastingFaultKind.CutLink)]
    [InlineData(Engines.DotNext, LastingFaultKind.HungStateMachine)]
    [Slow]
    public Task The_leader_may_not_stop_while_its_followers_could_not_replace_it(string target, LastingFaultKind kind) =>
        RunAsync(target, new(3, [new(kind, 1, 2), new(kind, 2, 1)], []), run =>
            AwaitVerdictAsync(run, new(Asked: 0, 0), StopVerdictKind.NotYet));

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public Task A_voter_whose_disk_hangs_in_an_idle_cluster_is_unavailable_and_unhealthy(string engine) =>
        RunAsync(engine, new(3, [new(LastingFaultKind.HungDisk, 1)], []) { IsIdle = true }, async run =>
        {
            await run.Schedule.RequireAsync("health does not show the disk", async () =>
                (await run.Schedule.GetHealthAsync())?.Find(run.IdOf(1)) is { Health.Healthy: false, Stats.IsDiskStalled: true });
            await AwaitVerdictAsync(run, new(Asked: 2, 2), StopVerdictKind.NotYet);
            await AwaitVerdictAsync(run, new(Asked: 2, 1), StopVerdictKind.Safe);
        });

    // The limit is 320 ms. A link's latency counts twice.
    [Theory]
    [InlineData(100, 1, true)]
    [InlineData(0, 150, true)]
    [InlineData(100, 150, false)]
    public Task A_round_trip_and_a_sync_count_together(int linkMilliseconds, int syncMilliseconds, bool isSafe)
    {
        LastingFault[] faults =
            [new(LastingFaultKind.SlowLink, 1, 2, linkMilliseconds), new(LastingFaultKind.SlowDisk, 1, 0, syncMilliseconds)];
        return RunAsync(Simulator, new(3, faults, []) { IsIdle = true }, run =>
            AwaitVerdictAsync(run, new(Asked: 0, 0), isSafe ? StopVerdictKind.Safe : StopVerdictKind.NotYet));
    }

    // An election may delay the verdict, but must not make the stop safe.
    private static Task AwaitVerdictAsync(StopScenarioRun run, StopQuestion question, StopVerdictKind expected) =>
        run.Schedule.RequireAsync($"{question}: no verdict was {expected}", async () =>
        {
            StopVerdict? verdict = await run.AskAsync(question);
            Assert.True(expected == StopVerdictKind.Safe || verdict is not { IsSafe: true }, $"{question}: {verdict}");
            return verdict?.Kind == expected;
        });
}
