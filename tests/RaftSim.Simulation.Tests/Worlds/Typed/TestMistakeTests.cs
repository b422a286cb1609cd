using System.Buffers;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.DotNext;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests what a fault test or a service test says if it does not test what it seems to.</summary>
public sealed class TestMistakeTests
{
    private static readonly byte[] _command = ((IDepot)NewDepot()).CommandFor(1);
    private static readonly FaultSchedule _schedule = new(3, 1, [FaultStep.Command(_command)]);

    [Fact]
    public async Task An_engine_in_Configure_that_the_target_does_not_run_fails()
    {
        FaultTest<SimpleStateMachine> test = new(NewDepot) { Configure = options => options.Engine = new DotNextEngine() };

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(_schedule));

        Assert.Matches("sets the engine dotnext, but the test runs builtin.*with Target.*\\.Simulated", failure.Message);
        Assert.Matches("sets the engine dotnext", Assert.ThrowsAny<Exception>(() => Check(test)).Message);
    }

    [Fact]
    public async Task A_transport_in_Configure_is_named()
    {
        FaultTest<SimpleStateMachine> test =
            new(NewDepot) { Configure = options => options.Transport = _ => throw new NotSupportedException() };

        await test.RunAsync(_schedule);

        Assert.Matches("Transport is ignored.*Target", Assert.Single(test.Coverage.Warnings));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Commands_that_no_step_sends_fail(bool hasJob)
    {
        FaultTest<SimpleStateMachine> test =
            new(NewDepot) { Schedules = { Commands = Gen.Constant(_command) }, LeaderJob = hasJob ? _ => _command : null };
        test.Schedules.Only(FaultStepKind.Crash, FaultStepKind.Wait);

        Exception failure = Assert.ThrowsAny<Exception>(() => Check(test));

        Assert.Matches("no allowed step sends the test's commands: list Command in Schedules.Only", failure.Message);
    }

    [Fact]
    public void Schedules_that_lack_a_command_by_chance_pass()
    {
        FaultTest<SimpleStateMachine> test = new(NewDepot) { Schedules = { Commands = Gen.Constant(_command), StepsMax = 1 } };
        test.Schedules.Only(FaultStepKind.Wait, FaultStepKind.Command).Weights[FaultStepKind.Wait] = 1_000_000;

        Check(test);

        Assert.Empty(test.Coverage.Warnings);
    }

    [Fact]
    public void A_test_without_commands_gets_a_warning()
    {
        FaultTest<SimpleStateMachine> test = new(NewDepot);
        test.Schedules.Only(FaultStepKind.Crash);

        Check(test);

        Assert.Contains("Apply never runs", Assert.Single(test.Coverage.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_final_check_of_state_machines_that_were_all_upgraded_fails()
    {
        FaultTest<NoStateMachine> test = new(() => new NoStateMachine())
        {
            UpgradedStateMachine = () => new Idle(), AfterHealing = cluster => Assert.Empty(cluster.StateMachines),
        };

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [])));

        Assert.Contains("use WithInvariant", failure.Message, StringComparison.Ordinal);
    }

    // Before the upgrade, such a hook checks the old version.
    [Fact]
    public async Task A_check_after_each_step_of_state_machines_that_were_all_upgraded_gets_a_warning()
    {
        FaultTest<NoStateMachine> test = new(() => new NoStateMachine())
        {
            UpgradedStateMachine = () => new Idle(), AfterEachStep = cluster => Assert.Empty(cluster.StateMachines),
        };

        await test.RunAsync(new(3, 1, []));

        Assert.Contains(test.Coverage.Warnings, warning => warning.Contains("WithInvariant", StringComparison.Ordinal));
    }

#pragma warning disable MA0147 // An async hook is the mistake under test.
    [Fact]
    public async Task A_failing_async_hook_fails_the_test()
    {
        FaultTest[] tests =
        [
            new() { AfterEachStep = Fail }, new() { AfterSettling = Fail }, new() { AfterHealing = Fail },
            new() { Configure = Fail },
        ];

        FaultTestException[] failures =
            await Task.WhenAll(tests.Select(test => Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(_schedule))));

        AssertEach(failures, failure => Assert.Contains("too late", failure.Message, StringComparison.Ordinal));

        static async void Fail(object _)
        {
            await Task.Yield();
            throw new InvalidOperationException("too late");
        }
    }

    [Fact]
    public async Task A_passing_async_hook_runs_to_its_end()
    {
        bool isServing = false;

        await new FaultTest { AfterSettling = Check }.RunAsync(_schedule);

        Assert.True(isServing);

        async void Check(SettledCluster cluster)
        {
            await Task.Yield();
            isServing = cluster.IsServing();
        }
    }
#pragma warning restore MA0147

    [Fact]
    public void A_service_test_names_a_dropped_invariant()
    {
        List<string> warnings = [];
        ServiceTest<SimpleStateMachine> test = new(NewDepot, Workload.Of(_ => _command))
        {
            Duration = Duration.Seconds(1), Faults = FaultPlan.None, Warn = warnings.Add,
        };
        _ = test.Always("never", (_, _) => false);

        test.Run(seeds: 1);

        Assert.StartsWith("this test lacks an invariant", warnings[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_service_test_whose_Adjust_drops_the_state_machine_fails()
    {
        ServiceTest<SimpleStateMachine> test = new(NewDepot, Workload.Of(_ => _command)) { Adjust = _ => new() };

        Exception failure = Assert.Throws<InvalidOperationException>(() => test.Run(seeds: 1));

        Assert.StartsWith("Adjust has dropped SimpleStateMachine: change the options", failure.Message, StringComparison.Ordinal);
    }

    private static void Check(FaultTest<SimpleStateMachine> test) =>
        test.ToProperty().Check(Config.QuickThrowOnFailure.WithMaxTest(2).WithReplay(1, 7));

    private static SimpleStateMachine NewDepot() => Depot.With([], nameof(Parcels.First));

    private sealed class Idle : SimpleStateMachine
    {
        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

        protected override void Save(IBufferWriter<byte> state) { }

        protected override void Load(ReadOnlyMemory<byte> state) { }
    }
}
