using FsCheck;

namespace RaftSim.Simulation.Tests;

/// <summary>The configuration of property tests. Their cases are seeded, so that a failure can be reproduced.</summary>
internal static class Property
{
    public static Config Config { get; } = Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithReplay(20_240_101UL, 41UL);

    /// <summary>Checks a property that draws faults, with the seed of <see cref="FaultSeeds"/>.</summary>
    public static void Explore(this FsCheck.Property property, int count) =>
        FaultSeeds.Check(seed => property.Check(Config.WithMaxTest(count).WithReplay(seed, 7)));
}
