using System.Collections.Concurrent;
using RaftSim.Grpc;

namespace RaftSim.Integration.Tests.Grpc;

[TestGroup(TestGroup.Exclusive)]
public sealed class BatchWriterTests
{
    [Fact]
    public async Task Each_item_is_written_once_and_alone()
    {
        const int Threads = 4;
        const int Each = 200_000;
        int writing = 0;
        ConcurrentBag<int> written = [];
        bool wasAlone = true;
        int[] work = new int[Threads];
        BatchWriter<int> writer = new(items =>
        {
            wasAlone &= Interlocked.Increment(ref writing) == 1;
            foreach (int item in items)
            {
                written.Add(item);
            }

            Interlocked.Decrement(ref writing);
            return Task.CompletedTask;
        });

        await Task.WhenAll(Enumerable.Range(0, Threads).Select(thread => Task.Run(() =>
        {
            for (int i = 0; i < Each; i++)
            {
                writer.Add((thread * Each) + i, bytes: 1);

                // Some work, so that the writer becomes idle again and again.
                work[thread] = Enumerable.Range(0, i % 64).Sum();
            }
        })));
        await writer.WhenIdleAsync();

        Assert.True(wasAlone);
        Assert.Equal(Enumerable.Range(0, Threads * Each), written.Order());
    }
}
