using RaftSim.Integration.Tests;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Documents;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Tls;
using Xunit.Abstractions;

// These tests mostly wait for real servers, so more classes run at once than there are processors.
[assembly: CollectionBehavior(MaxParallelThreads = 6)]
[assembly: TestCollectionOrderer("RaftSim.Integration.Tests." + nameof(SlowestFirst), "RaftSim.Integration.Tests")]

namespace RaftSim.Integration.Tests;

/// <summary>Starts the slowest classes first, so that the run does not end with one of them alone.</summary>
public sealed class SlowestFirst : ITestCollectionOrderer
{
    private static readonly Type[] _slowest =
    [
        typeof(ProcessTests), typeof(ScheduleTests), typeof(SwitchOverTests), typeof(OpenApiTests), typeof(NewAddressTests),
        typeof(DotNextClusterTests), typeof(JoinProcessTests), typeof(FirstHourTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections
        .OrderBy(static one => !_slowest.Any(type => one.DisplayName.EndsWith(type.FullName!, StringComparison.Ordinal)))
        .ThenBy(static one => one.DisplayName, StringComparer.Ordinal);
}
