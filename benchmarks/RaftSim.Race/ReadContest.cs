using Grpc.Core;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>
/// Measures linearizable reads of one value on two clusters in alternating rounds, on the leader and on a follower.
/// </summary>
internal sealed class ReadContest(RaceSettings settings, IContender rival, IContender own)
{
    private static readonly byte[] _key = Contest.Key;

    /// <summary>Reads the value once.</summary>
    public static async Task ReadAsync(RaftClient client) => RequireValue((await client.QueryAsync(_key)).Length);

    /// <summary>Throws unless a read has returned the value that was written.</summary>
    public static void RequireValue(int length)
    {
        if (length != Contest.ValueBytes)
        {
            throw new InvalidOperationException($"a read returned {length} bytes instead of {Contest.ValueBytes}");
        }
    }

    public async Task RunAsync(Report report)
    {
        IContender[] both = [rival, own];
        foreach (IContender contender in both)
        {
            await contender.StartAsync();
            await Waiting.UntilAsync(() => TryWriteAsync(contender), $"{contender.Name} accepts no write");
        }

        (string Name, int AfterLeader, RaceResult Result)[] places = [("leader", 0, new()), ("follower", 1, new())];
        for (int turn = 0; turn < settings.Turns; turn++)
        {
            foreach (int callers in settings.Callers)
            {
                await Console.Error.WriteLineAsync($"turn {turn + 1} of {settings.Turns}: {callers} clients");
                foreach ((_, int afterLeader, RaceResult result) in places)
                {
                    foreach (IContender contender in both)
                    {
                        int member = (await LeaderOfAsync(contender) + afterLeader) % 3;
                        foreach ((string way, Func<int, int, TimeSpan, Task<Load>> measure) in contender.ReadWays)
                        {
                            result.Add(contender.Name, way, callers, await measure(member, callers, settings.Duration));
                        }
                    }
                }
            }
        }

        foreach ((string name, _, RaceResult result) in places)
        {
            report.PrintRates(
                $"reads/s on the {name}", settings, result, rival, own, contender => contender.ReadWays.Select(way => way.Way));
        }
    }

    // On a busy machine, the first leader may not last.
    private static async Task<bool> TryWriteAsync(IContender contender)
    {
        try
        {
            await contender.WriteAsync(await LeaderOfAsync(contender), default);
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private static async Task<int> LeaderOfAsync(IContender contender)
    {
        int leader = -1;
        await Waiting.UntilAsync(async () => (leader = await contender.LeaderAsync()) >= 0, $"{contender.Name} has no leader");
        return leader;
    }
}
