using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Autopilot;
using RaftSim.Http;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the order in which a program with a server stops.</summary>
public sealed class HostStopTests : IAsyncLifetime
{
    private IHost[] _hosts = [];
    private ServerHost[] _servers = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(static server => server.StopImmediatelyAsync())).DefaultTimeout();
        Array.ForEach(_hosts, static host => host.Dispose());
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_stopping_host_hands_over_first(string engine)
    {
        ServerHost leader = await StartAsync(engine);
        IHost host = _hosts[Array.IndexOf(_servers, leader)];
        Task watch = host.Services.GetRequiredService<RaftClient>().WatchAsync(default).AnyAsync().AsTask();
        using CancellationTokenSource over = new();

        Task stop = host.StopAsync(over.Token);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch.DefaultTimeout());
        await Wait.UntilAsync(() => leader.Status.Role != RaftRole.Leader);
        Assert.False(leader.Completion.IsCompleted);
        await over.CancelAsync();
        await stop.DefaultTimeout();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task No_other_stop_counts_on_a_host_that_has_received_its_signal(string engine)
    {
        await StartAsync(engine);
        StopCheckRequests requests = new(request => _servers[0].RequestAsync(request), "global");
        await Wait.UntilAsync(CheckAsync, static verdict => verdict is { IsSafe: true });

        _hosts[1].Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        // During an election, a stop is unsafe for another reason.
        StopVerdict? verdict = await Wait.UntilAsync(CheckAsync, static one =>
            one is not null && (one.IsSafe || one.Reason.Contains("s2.global is stopping", StringComparison.Ordinal)));
        Assert.False(verdict!.IsSafe);

        async Task<StopVerdict?> CheckAsync() => (await requests.SendAsync(["s1"], reserves: false) as AgentReply)?.StopVerdict;
    }

    [Fact]
    public async Task A_job_that_was_registered_before_the_server_returns_before_the_transfer()
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<RaftRole> roleAtReturn = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ServerHost leader = await StartAsync(Engines.Builtin, services => services.AddLeaderJob(RunAsync));
        await started.Task.DefaultTimeout();
        using CancellationTokenSource over = new();

        Task stop = _hosts[Array.IndexOf(_servers, leader)].StopAsync(over.Token);

        Assert.Equal(RaftRole.Leader, await roleAtReturn.Task.DefaultTimeout());
        await Wait.UntilAsync(() => leader.Status.Role != RaftRole.Leader);
        await over.CancelAsync();
        await stop.DefaultTimeout();

        async Task RunAsync(Tenure tenure, CancellationToken token)
        {
            started.TrySetResult();
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // A write does not complete during a transfer.
            ServerHost server = _servers.Single(one => one.Name == tenure.Server);
            await server.SetAutopilotAsync(AutopilotConfig.Default, CancellationToken.None);
            roleAtReturn.TrySetResult(server.Status.Role);
        }
    }

    // Returns the leader.
    private async Task<ServerHost> StartAsync(string engine, Action<IServiceCollection>? addFirst = null)
    {
        LoopbackHub hub = new();
        _hosts = [.. Enumerable.Range(1, 3).Select(number => Create(hub, $"s{number}", engine, addFirst))];
        _servers = [.. _hosts.Select(static host => host.Services.GetRequiredService<ServerHost>())];
        await Task.WhenAll(_hosts.Select(TestBed.StartHostAsync));
        return await _servers.StabilizeAsync();
    }

    private static IHost Create(LoopbackHub hub, string name, string engine, Action<IServiceCollection>? addFirst)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        addFirst?.Invoke(builder.Services);
        builder.Services.AddRaftServer(options =>
        {
            TestBed.Configure(options);
            options.Name = name;
            options.Ephemeral = true;
            options.Engine = Engines.Of(engine);
            Array.ForEach(["s1", "s2", "s3"], peer => options.Peers.Add(new(peer, new($"{peer}:1"))));
            TestBed.Connect(options, hub);
        });
        builder.Services.AddHostedService<SlowToStop>();
        return builder.Build();
    }

    // Like a web server with a request that never ends.
    private sealed class SlowToStop : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken) =>
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
