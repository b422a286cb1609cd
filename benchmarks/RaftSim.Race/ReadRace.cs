using Grpc.Core;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>
/// Measures linearizable reads of one value on two clusters in alternating rounds, on the leader and on a follower.
/// </summary>
internal sealed class ReadRace(RaceSettings settings, ICluster baseline, ICluster subject)
{
    private static readonly byte[] _key = WriteRace.Key;

    /// <summary>Reads the value once.</summary>
    public static async Task ReadAsync(RaftClient client) => RequireValue((await client.QueryAsync(_key)).Length);

    /// <summary>Throws unless a read has returned the value that was written.</summary>
    public static void RequireValue(int length)
    {
        if (length != WriteRace.ValueBytes)
        {
            throw new InvalidOperationException($"a read returned {length} bytes instead of {WriteRace.ValueBytes}");
        }
    }

    public async Task RunAsync(Report report)
    {
        ICluster[] clusters = [baseline, subject];
        foreach (ICluster cluster in clusters)
        {
            await cluster.StartAsync();
            await Polling.UntilAsync(() => TryWriteAsync(cluster), $"{cluster.Name} accepts no write");
            await WarmUpAsync(cluster);
        }

        (string Name, int AfterLeader, RaceResult Result)[] targets = [("leader", 0, new()), ("follower", 1, new())];
        for (int round = 0; round < settings.Rounds; round++)
        {
            foreach (int clients in settings.Clients)
            {
                await Console.Error.WriteLineAsync($"turn {round + 1} of {settings.Rounds}: {clients} clients");
                foreach ((_, int afterLeader, RaceResult result) in targets)
                {
                    foreach (ICluster cluster in clusters)
                    {
                        int member = (await LeaderOfAsync(cluster) + afterLeader) % cluster.Size;
                        foreach ((string mode, Func<int, int, TimeSpan, Task<Load>> measure) in cluster.ReadModes)
                        {
                            result.Add(cluster.Name, mode, clients, await measure(member, clients, settings.Duration));
                        }
                    }
                }
            }
        }

        foreach ((string name, _, RaceResult result) in targets)
        {
            report.PrintRates(
                $"reads/s on the {name}", settings, result, baseline, subject, cluster =>
                    cluster.ReadModes.Select(mode => mode.Mode));
        }
    }

    // The leader and the follower that will be measured each get half of the time.
    private async Task WarmUpAsync(ICluster cluster)
    {
        int leader = await LeaderOfAsync(cluster);
        int follower = (leader + 1) % cluster.Size;
        foreach ((_, Func<int, int, TimeSpan, Task<Load>> measure) in cluster.ReadModes)
        {
            await measure(leader, settings.Clients.Max(), settings.WarmUp / 2);
            await measure(follower, settings.Clients.Max(), settings.WarmUp / 2);
        }
    }

    // On a busy machine, the first leader may not last.
    private static async Task<bool> TryWriteAsync(ICluster cluster)
    {
        try
        {
            await cluster.WriteAsync(await LeaderOfAsync(cluster));
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private static async Task<int> LeaderOfAsync(ICluster cluster)
    {
        int leader = -1;
        await Polling.UntilAsync(TryFindLeaderAsync, $"{cluster.Name} has no leader");
        return leader;

        async Task<bool> TryFindLeaderAsync()
        {
            leader = await cluster.LeaderAsync();
            return leader >= 0;
        }
    }
}
