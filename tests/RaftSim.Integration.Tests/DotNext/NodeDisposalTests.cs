using System.Collections.Concurrent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

public sealed class NodeDisposalTests
{
    [Fact]
    public async Task Disposed_nodes_leave_no_unobserved_exception()
    {
        ConcurrentQueue<string> disposed = [];
        TaskScheduler.UnobservedTaskException += Record;
        try
        {
            await RunClusterAsync();
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Record;
        }

        // The event is raised for the whole process, where other tests dispose other objects.
        Assert.DoesNotContain(disposed, name => name.EndsWith("TermAwareCluster", StringComparison.Ordinal));

        void Record(object? sender, UnobservedTaskExceptionEventArgs raised) =>
            disposed.Enqueue((raised.Exception.InnerException as ObjectDisposedException)?.ObjectName ?? "");
    }

    private static async Task RunClusterAsync()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(engine: Engines.DotNext);
        await cluster.StabilizeAsync();
    }
}
