using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a leader's job on real servers.</summary>
public sealed class LeaderJobTests
{
    private readonly Channel<Run> _runs = Channel.CreateUnbounded<Run>();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_job_follows_the_leadership(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 3);
        Run run = await NextAsync();
        long sum = 0;
        await LoseAsync(server => server.PauseAsync(), server => server.Resume());
        await LoseAsync(server => Task.Run(server.CutOff), server => server.Reconnect());
        await LoseAsync(server => server.RequestAsync(new TransferLeadershipRequest(null, null)), _ => { });
        await LoseAsync(server => server.KillAsync(), _ => { });

        async Task LoseAsync(Func<LocalServer, Task> fault, Action<LocalServer> heal)
        {
            sum = SumMachine.SumOf(await TestBed.ReplyAsync<CommandReply>(ServerOf(run), SumMachine.Add(1)));

            // On a busy machine, the job may have moved without a fault.
            while (!run.Tenure.IsCurrent)
            {
                run = await NextAsync();
            }

            Run lost = run;
            await fault(ServerOf(lost)).DefaultTimeout();
            await lost.Cancelled.DefaultTimeout();
            run = await NextAsync();
            Assert.False(lost.Tenure.IsCurrent);
            Assert.True(run.Tenure.FencingNumber > lost.Tenure.FencingNumber);
            Assert.True(run.Sum >= sum, $"{run.Sum} of {sum} applied");
            heal(ServerOf(lost));
        }

        LocalServer ServerOf(Run of) => cluster.Servers.Single(server => server.Name == of.Tenure.Server);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Fencing_tokens_keep_growing_after_a_restore_into_a_new_cluster(string engine)
    {
        await using MemoryStream archive = new();
        Run last;
        await using (LocalCluster old = await StartAsync(engine, 1))
        {
            Run first = await NextAsync();
            await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => first.Tenure.Raft.ApplyAsync(SumMachine.Add(1).Payload)));
            await old.Servers[0].StopAsync().DefaultTimeout();
            await old.Servers[0].StartAsync().DefaultTimeout();
            last = await NextAsync(static run => run.Sum == 50);
            await new RaftClient(old.Servers[0]).SaveAsync(archive).DefaultTimeout();
        }

        await using LocalCluster cluster = await StartAsync(engine, 1);
        Run empty = await NextAsync(static run => run.Sum == 0);
        await new RaftClient(cluster.Servers[0]).RestoreAsync(archive).DefaultTimeout();
        Run restored = await NextAsync(static run => run.Sum == 50);
        Assert.False(empty.Tenure.IsCurrent);
        Assert.InRange(last.Tenure.FencingNumber, empty.Tenure.FencingNumber + 1, restored.Tenure.FencingNumber - 1);
    }

    [Fact]
    public async Task A_host_runs_classes_and_lambdas()
    {
        ListeningLogger log = new();
        Channel<string> steps = Channel.CreateUnbounded<string>();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log.AsProvider());
        builder.Services.AddSingleton(steps.Writer).AddSingleton(_runs.Writer);
        builder.Services.AddLeaderJob<FailsFirst>().AddLeaderJob<FailsFirst>().AddSingleton(new TaskCompletionSource<ulong>());
        builder.Services.AddLeaderJob(async (tenure, token) =>
        {
            await RecordAsync(tenure, token);
            await tenure.Raft.QueryAsync("sum"u8.ToArray(), CancellationToken.None);
            steps.Writer.TryWrite("server answered");
        });
        builder.Services.AddSingleton<IStateMachine>(new SumMachine()).AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            options.SystemTime = RunningTime.Clock;
            options.ElectionTimeout = Duration.Seconds(60);
        });
        using IHost host = builder.Build();
        await TestBed.StartHostAsync(host);
        Run[] runs = [await NextAsync(), await NextAsync()];
        ulong failed = await host.Services.GetRequiredService<TaskCompletionSource<ulong>>().Task.DefaultTimeout();
        AssertEach(runs, static run => Assert.True(run.Tenure.IsCurrent));
        Assert.True(runs.Max(static run => run.Tenure.FencingNumber) > failed);

        await host.StopAsync().DefaultTimeout();
        steps.Writer.Complete();
        string[] all = await steps.Reader.ReadAllAsync().ToArrayAsync();
        Assert.Equal(["disposed", "disposed", "server answered"], all.Order(StringComparer.Ordinal));
        Assert.Single(log.Lines, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Runs_neither_repeat_nor_overlap()
    {
        await using ServerHost server =
            TestBed.Single(new SumMachine(), options => options.ElectionTimeout = Duration.Seconds(60));
        TaskCompletionSource released = new();
        Channel<Tenure> stubborn = Channel.CreateUnbounded<Tenure>();
        Channel<Tenure> brief = Channel.CreateUnbounded<Tenure>();
        Task jobs = Task.WhenAll(
            server.RunLeaderJobAsync((tenure, _) => stubborn.Writer.TryWrite(tenure) ? released.Task : Task.CompletedTask),
            server.RunLeaderJobAsync((tenure, token) => brief.Writer.WriteAsync(tenure, token).AsTask()));
        await server.StartAsync().DefaultTimeout();
        await stubborn.Reader.ReadAsync().AsTask().DefaultTimeout();
        Tenure done = await brief.Reader.ReadAsync().AsTask().DefaultTimeout();
        await server.RequestAsync(SumMachine.Add(1));
        Assert.True(done.IsCurrent && !brief.Reader.TryPeek(out _));

        // A restore ends all leadership sessions.
        await using MemoryStream archive = new();
        await new RaftClient(server).SaveAsync(archive).DefaultTimeout();
        await new RaftClient(server).RestoreAsync(archive).DefaultTimeout();
        Tenure again = await brief.Reader.ReadAsync().AsTask().DefaultTimeout();
        await server.RequestAsync(SumMachine.Add(1));
        Assert.False(stubborn.Reader.TryPeek(out _));
        released.SetResult();
        Assert.True((await stubborn.Reader.ReadAsync().AsTask().DefaultTimeout()).FencingNumber > again.FencingNumber);
        await server.StopAsync().DefaultTimeout();
        await jobs.DefaultTimeout();
    }

    [Fact]
    public async Task A_pause_is_noticed_without_a_timer()
    {
        FrozenTimers time = new();
        MonotonicClock clock = new(time);
        await using LeadershipSessionHolder holder = new(() => clock.Now, time, static e => Assert.Fail(e.Message));
        holder.Begin(7, new MonoTime(1_000));
        Assert.True(holder.Revalidate());
        time.Nanos = 1_000;
        Assert.False(holder.Revalidate());
        holder.Extend(new MonoTime(2_000));
        Assert.True(holder.Token.IsCancellationRequested && !holder.Revalidate());
    }

    private static async Task RecordAsync(ChannelWriter<Run> runs, Tenure tenure, CancellationToken token)
    {
        TaskCompletionSource cancelled = new();
        await using CancellationTokenRegistration registration = token.Register(cancelled.SetResult);
        ReadOnlyMemory<byte> sum = await tenure.Raft.QueryStaleAsync("sum"u8.ToArray(), token);
        runs.TryWrite(new Run(tenure, BitConverter.ToInt64(sum.Span), cancelled.Task));
        await cancelled.Task;
    }

    private Task RecordAsync(Tenure tenure, CancellationToken token) => RecordAsync(_runs.Writer, tenure, token);

    private Task<Run> NextAsync(Func<Run, bool>? condition = null) =>
        _runs.Reader.ReadAllAsync().FirstAsync(condition ?? (_ => true)).AsTask().DefaultTimeout();

    private async Task<LocalCluster> StartAsync(string engine, int servers)
    {
        LocalCluster cluster = new(new LocalClusterOptions
        {
            Servers = servers,
            StateMachine = _ => new SumMachine(),
            LeaderJob = RecordAsync,

            // A leadership session must end before DotNext elects another leader, so both follow the real clock.
            Configure = options =>
            {
                options.Engine = Engines.Of(engine);
                TestBed.KeepDeadServers(options);
            },
        });
        await TestReport.Current.Add(cluster).StartAsync().DefaultTimeout();
        return cluster;
    }

    private sealed record Run(Tenure Tenure, long Sum, Task Cancelled);

    private sealed class FailsFirst(ChannelWriter<Run> runs, ChannelWriter<string> steps, TaskCompletionSource<ulong> failed)
        : ILeaderJob, IDisposable
    {
        public Task RunAsync(Tenure tenure, CancellationToken cancellationToken) => failed.TrySetResult(tenure.FencingNumber)
            ? throw new InvalidOperationException("the first run fails")
            : RecordAsync(runs, tenure, cancellationToken);

        public void Dispose() => steps.TryWrite("disposed");
    }

    private sealed class FrozenTimers : TimeProvider
    {
        public long Nanos { get; set; }

        public override long TimestampFrequency => 1_000_000_000;

        public override long GetTimestamp() => Nanos;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(static _ => { }, null, dueTime, period);
    }
}
