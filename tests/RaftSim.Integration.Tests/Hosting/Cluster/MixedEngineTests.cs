using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that servers of different engines refuse each other, and work together once the setting is corrected.</summary>
public sealed class MixedEngineTests : IAsyncLifetime, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly LoopbackHub _hub = new();
    private readonly List<ServerHost> _servers = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_servers.Select(static server => server.StopAsync()));

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext, true)]
    [InlineData(Engines.DotNext, Engines.Builtin, true)]
    [InlineData(Engines.Builtin, Engines.DotNext, false)]
    [InlineData(Engines.DotNext, Engines.Builtin, false)]
    public async Task A_server_of_the_other_engine_is_not_admitted(string engine, string other, bool joins)
    {
        Running first = await StartAsync("s1", engine, static _ => { });
        await RequireVotersAsync(first, 1);
        if (!joins)
        {
            await first.Host.StopAsync();
            first = await StartAsync("s1", engine, ListPeers);
            await RequireVotersAsync(first, 1);
        }

        Action<RaftServerOptions> configure = joins ? Join : ListPeers;
        Running second = await StartAsync("s2", other, configure);

        string advice = $"start s2 with Engine (--engine) set to {engine}";
        Assert.Equal(
            $"s2 at s2:1 runs the engine {other}, and s1 runs the engine {engine}: {advice}",
            await first.Refusal.DefaultTimeout());
        Assert.Equal(
            $"{(joins ? "cannot join: " : "")}s1 at s1:1 runs the engine {engine}, and s2 runs the engine {other}: {advice}",
            await second.Refusal.DefaultTimeout());
        Assert.Single(first.Host.Status.Configuration.Servers.ToArray());

        await second.Host.StopAsync();
        await RequireVotersAsync(await StartAsync("s2", engine, configure), 2);
    }

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public async Task Servers_of_different_engines_form_no_cluster(string engine, string other)
    {
        Running first = await StartAsync("s1", engine, ListPeers);
        Running second = await StartAsync("s2", other, ListPeers);

        const string Advice = "all servers of a cluster need the same Engine (--engine)";
        Assert.Equal(
            $"s2 at s2:1 runs the engine {other}, and s1 runs the engine {engine}: {Advice}",
            await first.Refusal.DefaultTimeout());
        Assert.EndsWith(Advice, await second.Refusal.DefaultTimeout(), StringComparison.Ordinal);
        Assert.Empty(first.Host.Status.Configuration.Servers.ToArray());

        await second.Host.StopAsync();
        await RequireVotersAsync(await StartAsync("s2", engine, ListPeers), 2);
    }

    // Release 0.4.0 announces no engine.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Servers_that_announce_no_engine_are_admitted(string engine)
    {
        Action<RaftServerOptions> dropEngine = options =>
            options.Transport = received => _hub.Connect(options.Address, envelope => received(
                envelope.Message.Body is Announcement announcement
                    ? envelope with { Message = ServerMessage.Of(WithoutEngine(announcement)) }
                    : envelope));

        await RequireVotersAsync(await StartAsync("s1", engine, dropEngine), 1);
        await RequireVotersAsync(await StartAsync("s2", engine, dropEngine + Join), 2);
    }

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public async Task The_data_directory_of_a_running_server_keeps_its_engine(string engine, string other)
    {
        await StartAsync("s2", engine, Join);
        string segment = Path.Combine(_directory.Path, "s2", StoredDirectory.First);

        Exception refused = await Assert.ThrowsAnyAsync<Exception>(
            () => StartAsync("s3", other, options => options.DataFolder = Path.GetDirectoryName(segment)));

        Assert.Contains("belongs to the ", refused.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(segment));
    }

    private static Announcement WithoutEngine(Announcement sent) => new()
    {
        Name = sent.Name,
        Region = sent.Region,
        Version = sent.Version,
        RaftProtocol = sent.RaftProtocol,
        IsEmpty = sent.IsEmpty,
        PeerListHash = sent.PeerListHash,
        WantsAnswer = sent.WantsAnswer,
        AddedAt = sent.AddedAt,
        Intent = sent.Intent,
        AskedAt = sent.AskedAt,
        LeaderAt = sent.LeaderAt,
        CommandLevel = sent.CommandLevel,
    };

    private static void Join(RaftServerOptions options) => options.Join.Add(new("s1:1"));

    private static void ListPeers(RaftServerOptions options)
    {
        options.Peers.Add(new("s1", new("s1:1")));
        options.Peers.Add(new("s2", new("s2:1")));
    }

    private static async Task RequireVotersAsync(Running server, int count)
    {
        using PeriodicTimer states = new(TestBed.StateInterval);
        using CancellationTokenSource timeout = new(Wait.Timeout);
        while (await server.Host.RequestAsync(new GetAutopilotHealthRequest(), timeout.Token)
            is not AutopilotHealthReply { State: { Healthy: true } state } || state.Voters.Count != count)
        {
            await states.WaitForNextTickAsync(timeout.Token);
        }
    }

    private async Task<Running> StartAsync(string name, string engine, Action<RaftServerOptions> configure)
    {
        ServerAddress address = new($"{name}:1");
        RaftServerOptions options = new()
        {
            Name = name,
            Address = address,
            DataFolder = Path.Combine(_directory.Path, name),
            Engine = Engines.Of(engine),
            Transport = received => _hub.Connect(address, received),
        };
        TestBed.Configure(options);
        configure(options);
        ServerHost host = new(options);
        _servers.Add(host);
        TaskCompletionSource<string> refusal = new(TaskCreationOptions.RunContinuationsAsynchronously);
        host.Subscribe(raised =>
        {
            if (raised.Code.Reason == ReasonCode.OtherProtocol)
            {
                refusal.TrySetResult(raised.Text);
            }
        });
        await host.StartAsync().DefaultTimeout();
        return new(host, refusal.Task);
    }

    private sealed record Running(ServerHost Host, Task<string> Refusal);
}
