using RaftSim.Runtime;

namespace RaftSim.ServiceBugs;

/// <summary>The leader job of the <see cref="Store"/>. It purges the keys whose value marks them as obsolete.</summary>
internal sealed class Sweeper(Bug bug, IRaftClient<Store> store, TimeProvider time) : ILeaderJob
{
    public const string Obsolete = "5";

    public async Task RunAsync(Tenure tenure, CancellationToken cancellationToken)
    {
        CancellationToken token = bug == Bug.JobIgnoresCancellation ? CancellationToken.None : cancellationToken;
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(100), time);
        while (await timer.WaitForNextTickAsync(token))
        {
            await store.ApplyAsync(new Sweep(tenure.FencingNumber), token);
            string key = await store.QueryAsync(new FindKey(Obsolete), token);
            if (key.Length > 0)
            {
                await store.ApplyAsync(new Purge(key, IfValue: bug == Bug.JobActsOnEarlierRead ? null : Obsolete), token);
            }
        }
    }
}
