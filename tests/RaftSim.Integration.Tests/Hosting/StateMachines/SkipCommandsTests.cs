using System.Buffers;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests how real servers recover from a command that crashes the state machine.</summary>
public sealed class SkipCommandsTests
{
    private static readonly byte[] _fatal = SumMachine.Add(13).Payload.ToArray();

    // Following the errors gets a cluster past a command that a session repeats. The session gets a refusal. The skip then
    // holds without the setting, for a build that accepts the command, and on a new server.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_error_explains_how_to_skip_the_command(string engine)
    {
        using TempDirectory directory = new();
        long? fears = 13;
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path, stateMachine: _ => new SumMachine(fears) { HasNoSnapshots = true }, engine: engine);
        await using ClientSession session = await ClientSession.OpenAsync(cluster.Servers).DefaultTimeout();
        await session.ApplyAsync(SumMachine.Add(1).Payload).DefaultTimeout();

        Task fatal = session.ApplyAsync(_fatal);
        await FollowErrorsAsync(cluster, () => fatal.IsCompleted);
        RaftRequestException refusal = await Assert.ThrowsAsync<RaftRequestException>(() => fatal);
        Assert.Equal(RaftRequestError.Refused, refusal.Error);
        Assert.Contains("an operator had it skipped", refusal.Message, StringComparison.Ordinal);
        await session.ApplyAsync(SumMachine.Add(2).Payload).DefaultTimeout();
        await RequireSumAsync(cluster, 3);

        fears = null;
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        foreach (LocalServer server in cluster.Servers)
        {
            server.SkipCommands = "";
            await server.StartAsync().DefaultTimeout();
        }

        await cluster.WaitForLeaderAsync().DefaultTimeout();
        await RequireSumAsync(cluster, 3);
        await cluster.AddServerAsync().DefaultTimeout();
        await RequireSumAsync(cluster, 3);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_call_of_Wake_can_be_skipped(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster =
            await TestBed.StartAsync(servers: 1, directory: directory.Path, stateMachine: _ => new Alarm(), engine: engine);
        await using ClientSession session = await ClientSession.OpenAsync(cluster.Servers).DefaultTimeout();
        Task<ReadOnlyMemory<byte>> wakes = SetAsync();
        await FollowErrorsAsync(cluster, () => wakes.IsCompleted);
        Assert.Equal([1], (await wakes).ToArray());
        Assert.Matches("^[0-9]+-[0-9a-f]{8}-1$", cluster.Servers[0].SkipCommands);

        async Task<ReadOnlyMemory<byte>> SetAsync()
        {
            await session.ApplyAsync(new byte[] { 1 });
            await session.ApplyAsync(new byte[] { 2 });
            return await session.ApplyAsync(new byte[] { 3 });
        }
    }

    [Fact]
    public async Task A_wrong_value_changes_nothing()
    {
        await using ServerHost server =
            await TestBed.StartSingleAsync(new SumMachine(), options => options.SkipCommands = "5-00000000");
        for (int i = 1; i <= 6; i++)
        {
            Assert.Equal(i, SumMachine.SumOf(await server.RequestAsync(SumMachine.Add(1)).DefaultTimeout()));
        }

        await server.StopAsync().DefaultTimeout();
        Assert.Equal(
            ["SkipCommands=5-00000000 has no effect: s1 has no such entry to apply"],
            TestReport.Current.Events.Where(one => one.Event.Kind == ServerEventKind.Refused).Select(one => one.Event.Text));
    }

    [Fact]
    public async Task The_error_names_the_key_of_the_configuration()
    {
        IConfiguration settings =
            new ConfigurationBuilder().AddCommandLine(["Shop:Raft:Name=s1", "Shop:Raft:Ephemeral=true"]).Build();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<IStateMachine>(new SumMachine(failsAt: 13) { HasNoSnapshots = true })
            .AddRaftServer(settings.GetSection("Shop:Raft"), TestBed.Configure, exitOnUncaughtFailure: false)
            .BuildServiceProvider();
        ServerHost server = TestReport.Current.Add(services.GetRequiredService<ServerHost>());
        await server.StartAsync().DefaultTimeout();
        await server.RequestAsync(new ProposeRequest(_fatal)).DefaultTimeout();
        ServerFailedException failure =
            await Assert.ThrowsAsync<ServerFailedException>(() => server.Completion.DefaultTimeout());
        Assert.Matches(" Shop:Raft:SkipCommands=[0-9]+-[0-9a-f]{8}$", failure.Message);
    }

    // Starts every server that has stopped with the value from the error.
    private static Task FollowErrorsAsync(LocalCluster cluster, Func<bool> isDone) =>
        Wait.UntilAsync(async () =>
        {
            if (cluster.Completion.Exception?.InnerException is { } failure)
            {
                foreach (LocalServer server in cluster.Servers.Where(server => !server.IsRunning))
                {
                    server.SkipCommands = failure.Message.Split("SkipCommands=")[1];
                    await server.StartAsync();
                }
            }

            return isDone();
        });

    private static async Task RequireSumAsync(LocalCluster cluster, long sum)
    {
        foreach (LocalServer server in cluster.Servers)
        {
            Assert.Equal(sum, await TestBed.SumAsync(server));
        }
    }

    // A command sets the time, in ticks, and is answered with the number of wakes. Wake throws for the time 1.
    private sealed class Alarm : IStateMachine
    {
        private byte _wakes;

        public TimeSpan? WakeAt { get; private set; }

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            WakeAt = new TimeSpan(entry.Payload.Span[0]);
            result.Write([_wakes]);
        }

        public void Wake(in AppliedEntry entry)
        {
            _wakes += WakeAt?.Ticks == 1 ? throw new InvalidOperationException("too early") : (byte)1;
            WakeAt = null;
        }
    }
}
