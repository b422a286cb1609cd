using FsCheck.Fluent;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests simulated DotNext nodes under fault schedules. <see cref="ScheduleTests"/> has real threads.</summary>
[Deterministic]
[TestGroup(TestGroup.Bursty)]
public sealed class SimulatedScheduleTests
{
    [Fact]
    public Task No_schedule_of_network_faults_loses_a_write() => CheckAsync(
        static () => new SumMachine(),
        [FaultStepKind.Block, FaultStepKind.CutStream, FaultStepKind.RefuseConnections, FaultStepKind.Partition]);

    // The servers continue from their states on disk after each crash.
    [Fact]
    public Task No_schedule_of_disk_faults_loses_a_write_to_a_state_on_disk() => CheckAsync(
        static () => new FileSum(),
        [FaultStepKind.PowerLoss, FaultStepKind.CrashDuringWrite, FaultStepKind.FailDisk, FaultStepKind.Restart]);

    [Fact]
    public Task No_schedule_of_membership_changes_breaks_a_guarantee() => CheckAsync(
        static () => new SumMachine(),
        [FaultStepKind.Join, FaultStepKind.Leave, FaultStepKind.Replace, FaultStepKind.TransferLeadership]);

    private static Task CheckAsync(Func<IStateMachine> machine, FaultStepKind[] frequent)
    {
        FaultTest<IStateMachine> test = new(machine)
        {
            Target = SimulatedDotNext.Target,
            Schedules =
            {
                StepsMax = 12,
                Commands = Gen.Constant(SumMachine.Add(1).Payload.ToArray()),
                Queries = Gen.Constant<byte[]>([1]),
            },
        };
        Array.ForEach(frequent, kind => test.Schedules.Weights[kind] = 8);
        return test.ToProperty().CheckAsync(Repeats.Of(quick: 2, full: 150));
    }
}
