using System.Threading.Channels;
using RaftSim.Runtime;
using RaftSim.Server;
using Alarm = RaftSim.TestUtilities.AlarmMachine.Alarm;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the time and the indexes that a state machine sees on real servers.</summary>
public sealed class ClusterTimeTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Wake_runs_at_the_same_index_on_all_servers(string engine)
    {
        Channel<Alarm> rings = Channel.CreateUnbounded<Alarm>();
        await using LocalCluster cluster = await StartAsync(engine, 3, null, ring => rings.Writer.TryWrite(ring));
        Alarm set = await SetAsync(cluster, 200);
        Alarm[] rung = await rings.Reader.ReadAllAsync().Take(3).ToArrayAsync().AsTask().DefaultTimeout();
        Alarm ring = Assert.Single(rung.Distinct());
        Assert.True(ring.Time >= set.Due && ring.Index > set.Index, $"{set}, then {ring}");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Indexes_and_time_continue_in_a_new_cluster(string engine)
    {
        await using MemoryStream archive = new();
        Alarm last = new(0, 0, 0, 0);
        await using (LocalCluster old = await StartAsync(engine, 1, null))
        {
            for (int i = 0; i < 50; i++)
            {
                last = await SetAsync(old, 3_600_000);
            }

            await new RaftClient(old.Servers[0]).SaveAsync(archive).DefaultTimeout();
        }

        using TempDirectory directory = new();
        await using LocalCluster cluster = await StartAsync(engine, 1, directory.Path);
        await new RaftClient(cluster.Servers[0]).RestoreAsync(archive).DefaultTimeout();
        for (int round = 0; round < 2; round++)
        {
            Alarm next = await SetAsync(cluster, 3_600_000);
            Assert.True(next.Index > last.Index && next.Time >= last.Time, $"{last}, then {next}");
            last = next;
            await cluster.Servers[0].StopAsync().DefaultTimeout();
            await cluster.Servers[0].StartAsync().DefaultTimeout();
        }
    }

    private static async Task<Alarm> SetAsync(LocalCluster cluster, long milliseconds)
    {
        CommandReply reply =
            await TestBed.ReplyAsync<CommandReply>(cluster.Servers[^1], new ProposeRequest(AlarmMachine.Set(milliseconds)));
        Alarm alarm = AlarmMachine.Read(reply.Result);
        Assert.Equal((long)reply.Index.Value, alarm.Index);
        return alarm;
    }

    private static Task<LocalCluster> StartAsync(string engine, int servers, string? directory, Action<Alarm>? rang = null) =>
        TestBed.StartAsync(servers, directory, stateMachine: _ => new AlarmMachine(rang), engine: engine);
}
