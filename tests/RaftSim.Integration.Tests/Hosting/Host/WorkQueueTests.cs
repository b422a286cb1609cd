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

    // The consumer is woken in vain while the first item is borrowed, so the return must wake it again.
    [Fact]
    public async Task Items_are_handled_one_at_a_time_and_in_order_whichever_thread_takes_them()
    {
        WorkQueue<int> queue = new();
        List<int> handled = [];
        using SemaphoreSlim pairs = new(0);
        Task<bool> consumer = TestBed.OnThreadAsync(() =>
        {
            while (queue.TryTake(out int item))
            {
                handled.Add(item);
                if (item % 2 == 1)
                {
                    pairs.Release();
                }
            }

            return true;
        });

        for (int even = 0; even < 2_000; even += 2)
        {
            queue.TryAdd(even, wakes: false);
            bool isBorrowed = queue.TryBorrow(static item => item % 2 == 0, out int borrowed);
            queue.TryAdd(even + 1);
            Thread.Yield();
            if (isBorrowed)
            {
                handled.Add(borrowed);
                queue.Return();
            }

            await pairs.WaitAsync().DefaultTimeout();
        }

        queue.Complete();
        await consumer.DefaultTimeout();
        Assert.Equal(Enumerable.Range(0, 2_000), handled);
    }
}
