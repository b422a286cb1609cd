using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Http;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the order in which a program with a server stops.</summary>
public sealed class HostStopTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_stopping_host_hands_over_first(string engine)
    {
        LoopbackHub hub = new();
        IHost[] hosts = [.. Enumerable.Range(1, 3).Select(number => Create(hub, $"s{number}", engine))];
        ServerHost[] servers = [.. hosts.Select(static host => host.Services.GetRequiredService<ServerHost>())];
        await Task.WhenAll(hosts.Select(static host => host.StartAsync())).DefaultTimeout();
        using CancellationTokenSource timeout = new(Wait.Timeout), over = new();
        Task[] leads = [.. servers.Select(server => server.WhenStatusAsync(
            static now => now is { Role: RaftRole.Leader, Configuration.VoterCount: 3 } && now.Commit >= now.ConfigurationIndex,
            timeout.Token))];
        int leader = Array.IndexOf(leads, await Task.WhenAny(leads));
        Task watch = hosts[leader].Services.GetRequiredService<RaftClient>().WatchAsync(default).AnyAsync().AsTask();

        Task stop = hosts[leader].StopAsync(over.Token);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch.DefaultTimeout());
        await servers[leader].WhenStatusAsync(static now => now.Role != RaftRole.Leader, timeout.Token);
        Assert.False(servers[leader].Completion.IsCompleted);
        await over.CancelAsync();
        await stop.DefaultTimeout();
        await Task.WhenAll(servers.Select(static server => server.StopImmediatelyAsync())).DefaultTimeout();
        Array.ForEach(hosts, static host => host.Dispose());
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task No_other_stop_counts_on_a_host_that_has_received_its_signal(string engine)
    {
        LoopbackHub hub = new();
        IHost[] hosts = [.. Enumerable.Range(1, 3).Select(number => Create(hub, $"s{number}", engine))];
        ServerHost[] servers = [.. hosts.Select(static host => host.Services.GetRequiredService<ServerHost>())];
        await Task.WhenAll(hosts.Select(static host => host.StartAsync())).DefaultTimeout();
        StopCheckRequests requests = new(request => servers[0].RequestAsync(request), "global");
        await Wait.UntilAsync(CheckAsync, static verdict => verdict is { IsSafe: true });

        hosts[1].Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        StopVerdict? verdict = await Wait.UntilAsync(CheckAsync, static verdict =>
            verdict is not null && (verdict.IsSafe || verdict.Reason.Contains("s2.global is stopping", StringComparison.Ordinal)));
        Assert.False(verdict!.IsSafe);
        await Task.WhenAll(servers.Select(static server => server.StopImmediatelyAsync())).DefaultTimeout();
        Array.ForEach(hosts, static host => host.Dispose());

        async Task<StopVerdict?> CheckAsync() => (await requests.SendAsync(["s1"], reserves: false) as AgentReply)?.StopVerdict;
    }

    private static IHost Create(LoopbackHub hub, string name, string engine)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        builder.Services.AddRaftServer(options =>
        {
            TestBed.Configure(options);
            options.Name = name;
            options.Address = new($"{name}:1");
            options.Engine = Engines.Of(engine);
            Array.ForEach(["s1", "s2", "s3"], peer => options.Peers.Add(new(peer, new($"{peer}:1"))));
            options.Transport = received => hub.Connect(options.Address, received);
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
