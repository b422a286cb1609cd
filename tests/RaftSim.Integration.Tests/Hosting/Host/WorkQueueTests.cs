using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests how work reaches the thread of the state machine.</summary>
public sealed class WorkQueueTests
{
    // An item that does not wake the thread is still taken, whether the thread works, looks for items, or sleeps.
    [Fact]
    public async Task No_item_is_left_waiting()
    {
        WorkQueue<TaskCompletionSource> queue = new();
        Task<int> taken = TestBed.OnThreadAsync(() =>
        {
            int count = 0;
            for (; queue.TryTake(out TaskCompletionSource? item); count++)
            {
                item.SetResult();
            }

            return count;
        });

        for (int i = 0; i < 300; i++)
        {
            TaskCompletionSource item = new(TaskCreationOptions.RunContinuationsAsynchronously);
            queue.TryAdd(item, wakes: false);
            queue.WakeWithin(milliseconds: i % 2);
            await item.Task.DefaultTimeout();
        }

        queue.Complete();
        Assert.Equal(300, await taken);
    }
}
