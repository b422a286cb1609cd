using FsCheck;
using FsCheck.Fluent;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Runs generated schedules, from a fixed seed.</summary>
internal static class ScheduleSearch
{
    /// <summary>Checks a property on some schedules, with one at a time on each core.</summary>
    public static Task CheckAsync(this Property property, int count) => Hosting.Quick.OnThreadAsync(() =>
    {
        property.Check(Config.QuickThrowOnFailure.WithMaxTest(count).WithReplay(1, 7).WithQuietOnSuccess(true)
            .WithParallelRunConfig(new ParallelRunConfig(Environment.ProcessorCount)));
        return true;
    });

    /// <summary>
    /// Requires that a schedule finds a planted bug, without shrinking it. The search needs a race, which a slow machine wins
    /// less often. It ends before the runner's hang detection does, so that it fails by name.
    /// </summary>
    public static async Task FindAsync(DotNextSetup setup, Gen<FaultSchedule> schedules)
    {
        const int SchedulesMax = 120;
        foreach (FaultSchedule schedule in schedules.Sample(SchedulesMax, new Rnd(1, 7), 10))
        {
            if (await Record.ExceptionAsync(() => setup.ToTest().RunAsync(schedule)) is { } failure)
            {
                Assert.True(failure.InnerException is CheckFailedException or Runtime.ServerFailedException, $"{failure}");
                return;
            }
        }

        Assert.Fail($"{SchedulesMax} schedules without {setup.Disabled} found nothing");
    }
}
