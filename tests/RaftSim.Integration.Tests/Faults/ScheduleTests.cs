using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests servers with DotNext under schedules of faults, and checks the replies that callers get.</summary>
[Counted(Arbitrary = [typeof(FaultSteps)])]
[Collection(Exclusive.Name)]
public sealed class ScheduleTests
{
    private const int Small = 3;
    private const int Large = 5;
    private const int Steps = 4;

    // The search ends at the first loss. It needs a race, which a slow machine wins less often. All schedules together take
    // less time than the runner's hang detection allows, so that a search without a loss fails by name.
    private const int SchedulesMax = 120;

    [Property(EndSize = 10, Parallelism = 6, Replay = "1,7", QuietOnSuccess = true)]
    public async Task No_schedule_of_faults_loses_a_write(bool isLarge, FaultStep[] steps) =>
        Assert.Null(await FaultyCluster.RunAsync(new(isLarge ? Large : Small), steps));

    // The same holds for states on disk, from which the servers continue after each crash.
    [Fact]
    public async Task No_schedule_loses_a_write_to_a_state_on_disk()
    {
        IEnumerable<FaultStep[]> schedules = FaultSteps.Make(FaultStepKind.CrashAll).ArrayOf(2 * Steps)
            .Sample(Repeats.Of(quick: 1, full: 60), new Rnd(1, 7), 2 * Steps);
        string?[] verdicts =
            await Task.WhenAll(schedules.Select(steps => FaultyCluster.RunAsync(new(Small) { IsOnDisk = true }, steps)));
        Assert.All(verdicts, Assert.Null);
    }

    // The schedules can detect a lost write. They do if one of the guards for DotNext's log is disabled.
    [Theory]
    [InlineData(nameof(LogGuards.Durability), Small, FaultStepKind.CrashAll)]
    [InlineData(nameof(LogGuards.Majority), Large, FaultStepKind.Corner)]
    [InlineData(nameof(LogGuards.Repeats), Small, FaultStepKind.Overtake)]
    [Extended]
    public async Task Without_a_guard_schedules_lose_a_write(string disabled, int servers, FaultStepKind often)
    {
        Gen<FaultStep[]> schedules = FaultSteps.Make(often).ArrayOf(Steps);
        foreach (FaultStep[] steps in schedules.Sample(SchedulesMax, new Rnd(1, 7), Steps))
        {
            if (await FaultyCluster.RunAsync(new(servers) { Disabled = Enum.Parse<LogGuards>(disabled) }, steps) is not null)
            {
                return;
            }
        }

        Assert.Fail($"{SchedulesMax} schedules without {disabled} lost nothing");
    }

    // The arguments of an attribute are constants, so the number of schedules is set here.
    [AttributeUsage(AttributeTargets.Class)]
    private sealed class CountedAttribute : PropertiesAttribute
    {
        public CountedAttribute() => MaxTest = Repeats.Of(quick: 30, full: 200);
    }
}
