using System.Collections.Concurrent;
using System.Reflection;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what a stopped node leaves behind.</summary>
public sealed class NodeDisposalTests
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    [Fact]
    public async Task A_disposed_node_leaves_no_unobserved_exception()
    {
        object node;
        await using (SteppedCluster cluster = await SteppedCluster.StartAsync(3))
        {
            node = typeof(DotNextNode).GetField("_cluster", Private)!.GetValue(cluster[2].Node)!;
        }

        // The event is raised for the whole process, so only this node's tasks count.
        ConcurrentQueue<int> unobserved = [];
        TaskScheduler.UnobservedTaskException += Record;
        List<int> faulted = ReleaseFaultedTasks(node);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        TaskScheduler.UnobservedTaskException -= Record;

        AssertEach(faulted, id => Assert.DoesNotContain(id, unobserved));

        void Record(object? task, UnobservedTaskExceptionEventArgs raised) => unobserved.Enqueue(((Task)task!).Id);
    }

    // Returns their ids. They can then be finalized, even if something still refers to the node.
    private static List<int> ReleaseFaultedTasks(object node)
    {
        List<int> ids = [];
        foreach (FieldInfo source in typeof(RaftCluster<RaftClusterMember>).GetFields(Private))
        {
            if (source.GetValue(node) is { } value
                && source.FieldType.GetProperty(nameof(Task))?.GetValue(value) is Task { IsFaulted: true } task)
            {
                ids.Add(task.Id);
                source.SetValue(node, null);
            }
        }

        return ids;
    }
}
