using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the steps that heal only a majority and that reuse an address.</summary>
public sealed class MembershipStepTests
{
    private static readonly FaultStep[] _crashAll = [FaultStep.Crash(2), FaultStep.Crash(1), FaultStep.Crash(0)];

    [Fact]
    public async Task Only_the_preferred_majority_returns()
    {
        List<int[]> running = [];
        FaultTest test = new() { AfterEachStep = cluster => running.Add(Running(cluster.Servers)) };

        await test.RunAsync(new(3, 1, [.. _crashAll, FaultStep.HealMajority(2, 0, 1)]));

        Assert.Equal([[0, 1], [0], [], [0, 2], [0, 1, 2]], running);
    }

    // The planted bug: only s0 campaigns in time.
    [Fact]
    public async Task A_cluster_that_needs_a_particular_server_fails_only_when_a_majority_returns()
    {
        FaultTest test = new() { Configure = DisableOtherCandidates };

        await test.RunAsync(new(3, 1, _crashAll));
        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(
            () => test.RunAsync(new(3, 1, [.. _crashAll, FaultStep.HealMajority(1, 2)])));

        Assert.Contains("FaultStep.HealMajority(1, 2): a connected majority", failure.Message, StringComparison.Ordinal);

        static void DisableOtherCandidates(RaftServerOptions options)
        {
            if (options.Name is not "s0")
            {
                options.ElectionTimeout = Duration.Seconds(200);
                options.FailureTimeout = Duration.Seconds(500);
                options.RequestTimeout = Duration.Seconds(500);
            }
        }
    }

    // The removed server is an initial peer, so it is admitted again if its replacement stays down for long enough.
    [Theory]
    [InlineData(0, new[] { 0, 2, 3 })]
    [InlineData(5_000, new[] { 0, 1, 2 })]
    public async Task A_reused_address_stays_with_the_server_that_was_admitted_last(int milliseconds, int[] voters)
    {
        SimulatedCluster? simulated = null;
        List<int[]> running = [];
        FaultTest test = new()
        {
            Target = new("the simulator", setup =>
            {
                simulated = new(setup);
                return simulated;
            }),
            AfterEachStep = cluster => running.Add(Running(cluster.Servers)),
            AfterHealing = cluster => Assert.Equal(voters, cluster.Leader!.Voters),
        };

        await test.RunAsync(
            new(3, 1, [FaultStep.Replace(1), FaultStep.Wait(1_500), FaultStep.Join(), FaultStep.Wait(milliseconds)]));

        Assert.Equal(simulated!.AddressOf(1), simulated.AddressOf(3));
        Assert.Equal([[0, 2, 3], [0, 2, 3], [0, 1, 2], [0, 1, 2], voters], running);
    }

    [Fact]
    public void All_schedules_end_with_a_majority_and_many_restart_a_replaced_server()
    {
        FaultStepKind[][] schedules = Sample(new());

        Assert.Equal([FaultStepKind.HealMajority], schedules.Select(static kinds => kinds[^1]).Distinct());
        Assert.InRange(schedules.Count(RestartsReplacedServer), schedules.Length / 10, schedules.Length / 2);

        static bool RestartsReplacedServer(FaultStepKind[] kinds) =>
            kinds.SkipWhile(static kind => kind != FaultStepKind.Replace).Contains(FaultStepKind.Join);
    }

    [Theory]
    [InlineData(FaultStepKind.Crash, FaultStepKind.Replace)]
    [InlineData(FaultStepKind.Join, FaultStepKind.Replace)]
    [InlineData(FaultStepKind.Leave, FaultStepKind.Replace)]
    [InlineData(FaultStepKind.Partition, FaultStepKind.HealMajority)]
    public void A_step_is_omitted_with_a_fault_that_it_includes(FaultStepKind fault, FaultStepKind step) =>
        Assert.DoesNotContain(step, Sample(new() { Weights = { [fault] = 0 } }).SelectMany(static kinds => kinds));

    private static int[] Running(IEnumerable<ServerView> servers) =>
        [.. servers.Where(static server => server.IsRunning).Select(static server => server.Number)];

    private static FaultStepKind[][] Sample(FaultScheduleGenerator schedules) =>
    [
        .. schedules.ToArbitrary().Generator.Sample(200, new FsCheck.Rnd(1, 7), 10)
            .Select(static schedule => schedule.Steps.Select(static step => step.Kind).ToArray()),
    ];
}
