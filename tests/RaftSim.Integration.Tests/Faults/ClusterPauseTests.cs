using RaftSim.Integration.Tests.Hosting;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests a pause of all servers on real nodes.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class ClusterPauseTests
{
    [Theory]
    [InlineData(Engines.DotNext)]
    [InlineData(Engines.Builtin)]
    public Task A_pause_of_the_whole_cluster_fails_no_running_server(string engine) => new FaultTest
    {
        Target = engine is Engines.Builtin ? FaultTarget.Builtin(TestTransports.Tcp) : FaultTarget.DotNext(TestTransports.Tcp),
        Configure = static options => options.SystemTime = RunningTime.Clock,
    }.RunAsync(new(3, seed: 1, [FaultStep.PauseCluster(1_500), FaultStep.PauseCluster(3_000)]));
}
