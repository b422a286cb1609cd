using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests an application that registers its own <see cref="TimeProvider"/>.</summary>
public sealed class ApplicationClockTests
{
    private readonly ListeningLogger _log = new();

    private IEnumerable<string> Warnings =>
        _log.Lines.Where(static line => line.Contains(nameof(TimeProvider), StringComparison.Ordinal));

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_fake_clock_is_named_in_one_warning(string engine)
    {
        using IHost host = await StartAsync(engine, new FakeTimeProvider());
        await StopAsync(host);

        Assert.StartsWith(
            "Warning: s1 uses the application's TimeProvider, FakeTimeProvider",
            Assert.Single(Warnings),
            StringComparison.Ordinal);
    }

    // The remedy that the warning names.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_fixed_date_works_without_a_warning(string engine)
    {
        using IHost host = await StartAsync(engine, new FixedDate());
        await TestBed.AddAsync(host.Services.GetRequiredService<IOperator>(), 1);
        await StopAsync(host);

        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_jump_of_a_fake_clock_counts_against_a_dead_peer()
    {
        FakeTimeProvider time = new();
        LoopbackHub hub = new();
        Dictionary<string, LoopbackTransport> transports = new(StringComparer.Ordinal);
        await using LocalCluster cluster = new(new() { Time = time, Configure = Configure });
        await TestReport.Current.Add(cluster).StartAsync();
        LocalServer survivor = cluster.Servers[0];

        // A silent server that is not in the survivor's configuration has left, not failed.
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return survivor.Status is { Leader.IsNone: false, Configuration.VoterCount: 3 };
        });
        await cluster.Servers[1].KillAsync();
        await cluster.Servers[2].KillAsync();

        // Their last messages must not be handled after the jump. A disposed transport delivers no more of them, and the
        // request is queued behind those that it has delivered.
        await transports[survivor.Name].DisposeAsync();
        await survivor.RequestAsync(new GetAgentRequest());

        // A leader that steps down trusts its own member list for another failure timeout.
        await Wait.UntilAsync(async () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            await survivor.RequestAsync(new GetAgentRequest());
            return survivor.Status.Role != RaftRole.Leader;
        });

        time.Advance(TimeSpan.FromMinutes(1));

        AgentReply agent = Assert.IsType<AgentReply>(await survivor.RequestAsync(new GetAgentRequest()));
        Assert.Equal(
            [NodeStatus.Failed, NodeStatus.Failed],
            agent.Members.Where(member => member.Id != survivor.Status.Id).Select(static member => member.Status));

        void Configure(RaftServerOptions options)
        {
            TestBed.KeepDeadServers(options);
            options.Address = new($"{options.Name}:1");
            options.Transport = received =>
            {
                transports[options.Name] = hub.Connect(options.Address, received);
                return transports[options.Name];
            };
        }
    }

    private async Task<IHost> StartAsync(string engine, TimeProvider time)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log.AsProvider());
        builder.Services.AddSingleton(time).AddSingleton<IStateMachine>(new SumMachine()).AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            options.Engine = Engines.Of(engine);
            TestBed.NoRequestTimeout(options);
            options.RpcHoldTimeout = options.RequestTimeout;
        });
        IHost host = builder.Build();
        await TestBed.StartHostAsync(host);
        return host;
    }

    private async Task StopAsync(IHost host)
    {
        await host.StopAsync().DefaultTimeout();
        await _log.LineWithAsync("s1 has stopped");
    }

    private sealed class FixedDate : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
    }
}
