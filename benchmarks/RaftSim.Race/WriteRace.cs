namespace RaftSim.Race;

/// <summary>Measures the write throughput and latency of two clusters in alternating rounds.</summary>
internal sealed class WriteRace(RaceSettings settings, ICluster baseline, ICluster subject)
{
    /// <summary>The length of <see cref="Value"/>.</summary>
    public const int ValueBytes = 256;

    /// <summary>The key that every write sets.</summary>
    public static byte[] Key => "race"u8.ToArray();

    /// <summary>The value that every write sets, unless another size is chosen.</summary>
    public static byte[] Value => ValueOf(ValueBytes);

    /// <summary>Returns an incompressible value, so that every disk has to store all of it.</summary>
    public static byte[] ValueOf(int bytes)
    {
        byte[] value = new byte[bytes];
        RandomBytes.Fill(value, seed: 1);
        return value;
    }

    public async Task<RaceResult> RunAsync()
    {
        RaceResult result = new();
        ICluster[] clusters = [baseline, subject];
        foreach (ICluster cluster in clusters)
        {
            await cluster.StartAsync();
            foreach ((_, Func<int, int, TimeSpan, Task<Load>> measure) in cluster.WriteModes)
            {
                await measure(await cluster.LeaderAsync(), settings.Clients.Max(), settings.WarmUp);
            }
        }

        for (int round = 0; round < settings.Rounds; round++)
        {
            foreach (int clients in settings.Clients)
            {
                await Console.Error.WriteLineAsync($"turn {round + 1} of {settings.Rounds}: {clients} clients");
                foreach (ICluster cluster in clusters)
                {
                    int leader = await cluster.LeaderAsync();
                    foreach ((string mode, Func<int, int, TimeSpan, Task<Load>> measure) in cluster.WriteModes)
                    {
                        result.Add(cluster.Name, mode, clients, await measure(leader, clients, settings.Duration));
                    }
                }
            }
        }

        return result;
    }
}
