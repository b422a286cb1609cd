using FsCheck;
using FsCheck.Fluent;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests real DotNext nodes under fault schedules, with the steps that aim at its log.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ScheduleTests
{
    [Fact]
    public Task No_schedule_of_faults_loses_a_write() =>
        new DotNextSetup().ToTest(Faults(stepsMax: 8)).ToProperty().CheckAsync(Repeats.Of(quick: 2, full: 100));

    // The servers continue from their states on disk after each crash.
    [Fact]
    public Task No_schedule_loses_a_write_to_a_state_on_disk() =>
        new DotNextSetup { IsOnDisk = true }.ToTest(Mostly(ReplicationSteps.AnyCrashAll, servers: 3, stepsMax: 12)).ToProperty()
            .CheckAsync(Repeats.Of(quick: 1, full: 30));

    [Fact]
    [Slow]
    public Task No_schedule_with_failing_commands_loses_a_write() =>
        new DotNextSetup { FailsCommands = true }.ToTest(Mostly(FailedCommandSteps.AnyFail, servers: 3, stepsMax: 8)).ToProperty()
            .CheckAsync(Repeats.Of(quick: 4, full: 100));

    /// <summary>Returns schedules that keep the membership.</summary>
    internal static FaultScheduleGenerator Faults(int stepsMax) => new()
    {
        Servers = Gen.Elements(3, 5),
        StepsMax = stepsMax,
        Queries = Gen.Constant<byte[]>([1]),
        Weights = { [FaultStepKind.Join] = 0, [FaultStepKind.Leave] = 0, [FaultStepKind.Autopilot] = 0 },
        CustomSteps =
        {
            (2, ReplicationSteps.AnyRefuse), (2, ReplicationSteps.AnyCrashAll), (2, ReplicationSteps.AnyLoseMinority),
            (2, ReplicationSteps.AnyOvertake),
        },
    };

    private static FaultScheduleGenerator Mostly(Gen<FaultStep> often, int servers, int stepsMax)
    {
        FaultScheduleGenerator schedules = Faults(stepsMax);
        schedules.Servers = Gen.Constant(servers);
        schedules.CustomSteps.Add((50, often));
        return schedules;
    }
}
