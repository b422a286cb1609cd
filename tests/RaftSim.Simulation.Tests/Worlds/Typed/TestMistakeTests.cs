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
    public async Task An_engine_or_a_transport_in_Configure_is_named()
    {
        FaultTest<SimpleStateMachine> test = new(NewDepot)
        {
            Configure = options =>
            {
                options.Engine = new DotNextEngine();
                options.Transport = _ => throw new NotSupportedException();
            },
        };

        await test.RunAsync(_schedule);

        Assert.Collection(
            test.Coverage.Warnings,
            engine => Assert.Matches("Engine is ignored.*builtin.*Target", engine),
            transport => Assert.Matches("Transport is ignored.*Target", transport));
    }

    [Theory]
    [InlineData(FaultStepKind.Partition, 1)]
    [InlineData(FaultStepKind.Command, 0)]
    public void Schedules_that_cannot_send_a_command_get_a_warning(FaultStepKind kind, int warnings)
    {
        FaultTest<SimpleStateMachine> test = new(NewDepot) { Schedules = { Commands = Gen.Constant(_command) } };
        test.Schedules.Only(FaultStepKind.Crash, kind);

        test.ToProperty().Check(Config.QuickThrowOnFailure.WithMaxTest(2).WithReplay(1, 7));

        Assert.Equal(warnings, test.Coverage.Warnings.Count(one => one.Contains("Apply never runs", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_check_of_state_machines_that_were_all_upgraded_gets_a_warning()
    {
        FaultTest<NoStateMachine> test = new(() => new NoStateMachine())
        {
            UpgradedStateMachine = () => new Idle(), AfterHealing = cluster => Assert.Empty(cluster.StateMachines),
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
    public void A_service_test_names_a_dropped_invariant_and_a_dropped_state_machine()
    {
        List<string> warnings = [];
        ServiceTest<SimpleStateMachine> test = new(NewDepot, Workload.Of(_ => _command))
        {
            Duration = Duration.Seconds(1), Faults = FaultPlan.None, Adjust = _ => new(), Warn = warnings.Add,
        };
        _ = test.Always("never", (_, _) => false);

        test.Run(seeds: 1);

        Assert.Matches("^this test lacks an invariant.*\nAdjust has dropped SimpleStateMachine", string.Join('\n', warnings));
    }

    private static SimpleStateMachine NewDepot() => Depot.With([], nameof(Parcels.First));

    private sealed class Idle : SimpleStateMachine
    {
        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

        protected override void Save(IBufferWriter<byte> state) { }

        protected override void Load(ReadOnlyMemory<byte> state) { }
    }
}
