using System.Diagnostics;
using Grpc.Core;

namespace RaftSim.Race;

/// <summary>How a leader fails.</summary>
internal enum LeaderFailure
{
    /// <summary>Its process exits, so its port refuses connections.</summary>
    Killed,

    /// <summary>It stops responding, like a lost machine.</summary>
    Silent,

    /// <summary>It goes on running, but all its packets are lost.</summary>
    Disconnected,
}

/// <summary>Measures one failover of a cluster.</summary>
internal static class Failover
{
    /// <summary>
    /// Returns the milliseconds from the leader's failure until another member has committed a write. The failed member then
    /// returns.
    /// </summary>
    public static async Task<double> MeasureAsync(ICluster cluster, LeaderFailure failure)
    {
        // Opens the connections in advance, as a continuously active client would have.
        foreach (int member in Enumerable.Range(0, cluster.Size))
        {
            await AwaitWriteAsync(cluster, member);
        }

        int leader = await cluster.LeaderAsync();
        (Action fail, Action recover) = ActionsFor(failure, cluster, leader);
        fail();
        TimeSpan time = await TimeNextCommitAsync(cluster, [.. Enumerable.Range(0, cluster.Size).Except([leader])]);
        recover();
        await AwaitWriteAsync(cluster, leader);
        return time.TotalMilliseconds;
    }

    private static (Action Fail, Action Recover) ActionsFor(LeaderFailure failure, ICluster cluster, int leader)
    {
        ChildProcess process = cluster.ProcessOf(leader)!;
        return failure switch
        {
            LeaderFailure.Killed => (process.Kill, () => cluster.Restart(leader)),
            LeaderFailure.Silent => (process.Pause, process.Resume),
            _ => (() => cluster.Network!.Cut(leader), () => cluster.Network!.Connect(leader)),
        };
    }

    private static async Task<TimeSpan> TimeNextCommitAsync(ICluster cluster, int[] members)
    {
        long failedAt = Stopwatch.GetTimestamp();
        TaskCompletionSource<TimeSpan> committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenSource done = new(TimeSpan.FromSeconds(60));

        // A write that waits for a leader may fail much later, so a new one is sent every 10 ms.
        while (!committed.Task.IsCompleted)
        {
            foreach (int member in members)
            {
                _ = WriteAsync(member, done.Token);
            }

            await Task.Delay(10, done.Token);
        }

        await done.CancelAsync();
        return await committed.Task;

        async Task WriteAsync(int member, CancellationToken cancellation)
        {
            if (await TryWriteAsync(cluster, member, cancellation))
            {
                committed.TrySetResult(Stopwatch.GetElapsedTime(failedAt));
            }
        }
    }

    private static Task AwaitWriteAsync(ICluster cluster, int member) =>
        Polling.UntilAsync(() => TryWriteAsync(cluster, member, default), $"{cluster.Name}: a member accepts no writes");

    private static async Task<bool> TryWriteAsync(ICluster cluster, int member, CancellationToken cancellation)
    {
        try
        {
            await cluster.WriteAsync(member, cancellation);
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }
}
