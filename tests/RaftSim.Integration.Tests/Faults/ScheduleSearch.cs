using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Runs generated schedules.</summary>
internal static class ScheduleSearch
{
    private const int Runners = 3;

    /// <summary>
    /// Checks a property on some schedules, which it divides among sequential runners with different seeds. FsCheck's parallel
    /// runner starts all cases of an asynchronous property at once, and spins on a core while it waits for them.
    /// </summary>
    public static Task CheckAsync(this Property property, int count) => Task.WhenAll(Enumerable.Range(0, count)
        .CountBy(static schedule => schedule % Runners)
        .Select(share => RunAsync(property, count: share.Value, runner: (ulong)share.Key)));

    private static Task<bool> RunAsync(Property property, int count, ulong runner) => Hosting.TestBed.OnThreadAsync(() =>
    {
        Config config = Config.QuickThrowOnFailure.WithMaxTest(count).WithQuietOnSuccess(true);
        FaultSeeds.Check(seed => property.Check(config.WithReplay(seed + runner, 7)));
        return true;
    });
}
