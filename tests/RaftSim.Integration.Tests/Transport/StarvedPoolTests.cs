using System.Runtime.CompilerServices;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Runs each scenario in a process of its own, whose thread pool executes nothing.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class StarvedPoolTests
{
    /// <summary>The argument that makes this assembly call <see cref="Run"/>.</summary>
    internal const string Argument = "starve-pool";

    private static readonly SemaphoreSlim _arrivals = new(0);
    private static readonly TcpTransportOptions _options = TcpHarness.Defaults with { SystemTime = TimeProvider.System };

    [Fact]
    [Slow]
    public Task Lanes_connect_stay_open_and_detect_a_silent_peer() => PassesAsync("tcp");

    [Fact]
    [Slow]
    public Task Lanes_with_TLS_connect_stay_open_and_detect_a_silent_peer() => PassesAsync("tls");

    [Theory]
    [InlineData("stream")]
    [InlineData("websocket")]
    [Slow]
    public Task A_stream_outlasts_the_starvation(string scenario) => PassesAsync(scenario);

    [Fact]
    public Task A_cluster_commits_and_takes_snapshots() => PassesAsync("cluster");

    /// <summary>Runs a scenario on the main thread, and prints its outcome.</summary>
    internal static void Run(string scenario)
    {
        Exception? failure = Record.Exception(scenario switch
        {
            "stream" => () => CheckStream(static address => TcpHarness.Open(_options, address, static _ => { })),
            "websocket" => () => CheckStream(static address => new HostedWebSocketTransport(address, static _ => { })),
            "cluster" => CheckCluster,
            _ => () => CheckLanes(usesTls: scenario is "tls"),
        });
        Console.WriteLine($"outcome: {failure?.ToString().ReplaceLineEndings(" ") ?? "passed"}");
    }

    private static async Task PassesAsync(string scenario)
    {
        using TempDirectory directory = new();
        await using ChildServer program = ChildServer.Start(
            "RaftSim.Integration.Tests.dll", directory.Path,
            new Dictionary<string, string>
            {
                ["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "1",
                ["DOTNET_ThreadPool_ForceMaxWorkerThreads"] = "1",
            },
            Argument, scenario);

        string outcome = await program.Out.WaitForAsync("outcome");
        Assert.True(outcome is "outcome: passed", outcome);
    }

    private static void CheckLanes(bool usesTls)
    {
        using TestAuthority? authority = usesTls ? new() : null;
        TcpTransportOptions options = _options with
        {
            Certificates = authority?.Open(),
            ConnectTimeout = Wait.Timeout,
        };
        Starve();
        ListeningLogger log = new();
        TransportEndpoint a = Start(options, log);
        TransportEndpoint b = Start(options, log);
        ServerAddress name = new($"localhost:{((TcpTransport)b.Transport!).BoundEndPoint.Port}");

        // More than a socket accepts at once.
        ServerMessage large = new Payloads().Append(12 << 20);
        AssertEach(Enum.GetValues<Lane>(), lane => Assert.True(a.Send(name, b.Id, lane, large)));
        WaitUntil(() => b.Count == 3);
        DetectSilentPeerAndReconnect(options);
        AssertEach(Enum.GetValues<Lane>(), lane => Assert.True(a.Send(name, b.Id, lane, large)));
        WaitUntil(() => b.Count == 6);

        Assert.Empty(log.Lines);
    }

    private static void CheckStream(Func<ServerAddress, IStreamTransport> open)
    {
        ServerAddress address = LoopbackAddresses.Next();
        TaskCompletionSource<Stream> accepted = new();
        open(address).TakeStreams(accepted.SetResult);
        IStreamTransport sender = open(LoopbackAddresses.Next());
        Stream outgoing = sender.OpenStreamAsync(address).Result;
        Stream incoming = accepted.Task.Result;

        ManualResetEventSlim release = Starve();
        DetectSilentPeerAndReconnect(_options);
        release.Set();

        outgoing.WriteByte(7);
        Assert.Equal(7, incoming.ReadByte());
    }

    private static void CheckCluster()
    {
        LocalCluster cluster = TestBed.StartAsync(
            directory: Environment.CurrentDirectory,
            stateMachine: static _ => new SumMachine(),
            configure: static options =>
            {
                options.SystemTime = TimeProvider.System;
                options.SnapshotEntries = 50;
                TestBed.KeepDeadServers(options);
            }).Result;
        Starve();
        LogIndex before = cluster.Servers.Max(static server => server.Status.LastIndex);

        WaitUntil(
            () => cluster.Servers.All(server => server.Status.Snapshot.Index > before),
            retry: () => _ = cluster.Servers[0].RequestAsync(SumMachine.Add(1)));
    }

    // Takes longer than the keepalive timeout of the scenario's other connections.
    private static void DetectSilentPeerAndReconnect(TcpTransportOptions options)
    {
        ListeningLogger log = new();
        TransportEndpoint sender = Start(options with { WriteTimeout = TimeSpan.FromSeconds(8) }, log);
        TransportEndpoint silent = Start(options with { WriteTimeout = TimeSpan.FromHours(1) });
        using RawListener blackHole = new();
        Assert.True(Start(_options, log).Send(blackHole.Address, default, Lane.Control, Pings.Small()));
        silent.Block(Lane.Control);
        WaitUntil(
            () => log.Lines.Any(static line => line.EndsWith("no keepalive arrived for 8 s", StringComparison.Ordinal)),
            retry: () => sender.Send(silent, Lane.Control, Pings.Small()));
        WaitUntil(() => log.Find($"Cannot reach {blackHole.Address}") is not null);

        silent.Unblock();
        WaitUntil(
            () => silent.Arrived.Any(static envelope => Pings.RoundOf(envelope) == 2),
            retry: () => sender.Send(silent, Lane.Control, Pings.Small(2)));
    }

    // Blocks the pool's only thread until the result is set.
    private static ManualResetEventSlim Starve()
    {
        ThreadPool.GetMaxThreads(out int workers, out _);
        Assert.Equal(1, workers);
        ManualResetEventSlim blocked = new();
        ManualResetEventSlim release = new();
        ThreadPool.QueueUserWorkItem(_ =>
        {
            blocked.Set();
            release.Wait();
        });
        blocked.Wait();
        return release;
    }

    private static TransportEndpoint Start(TcpTransportOptions options, ListeningLogger? log = null)
    {
        TransportEndpoint endpoint = new(new("server")) { OnArrival = static () => _arrivals.Release() };
        TcpTransport transport = new(options, endpoint.Accept, logger: log);
        transport.Start();
        endpoint.Transport = transport;
        endpoint.Address = transport.Address;
        return endpoint;
    }

    // Wait needs the thread pool. The limit is shorter than its own, so that the test's process still gets the report.
    private static void WaitUntil(
        Func<bool> condition, Action? retry = null, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        long start = TimeProvider.System.GetTimestamp();
        while (!condition())
        {
            if (TimeProvider.System.GetElapsedTime(start) > TransportHarness.Timeout)
            {
                throw new WaitTimeoutException($"timed out, waiting for: {what}\n{TestReport.Current.Describe()}");
            }

            retry?.Invoke();
            _ = _arrivals.Wait(TransportHarness.RetryInterval);
        }
    }
}
