using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Starts servers and clusters with short timings.</summary>
internal static class TestBed
{
    /// <summary>The time between two autopilot states.</summary>
    public static readonly TimeSpan StateInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Configures a cluster to run in <see cref="RunningTime"/>, and ten times as fast as by default, apart from its elections.
    /// DotNext times those by the real clock, so a test with that engine must hold whichever server leads.
    /// </summary>
    public static void Configure(RaftServerOptions options)
    {
        options.SystemTime = RunningTime.Clock;
        options.ElectionTimeout = Duration.Seconds(1);
        options.HeartbeatInterval = Duration.Milliseconds(50);
        options.AnnounceInterval = Duration.Milliseconds(100);
        options.FailureTimeout = Duration.Milliseconds(1_000);
        options.AutopilotStateInterval = Duration.Milliseconds((long)StateInterval.TotalMilliseconds);
        options.AutopilotReconcileInterval = Duration.Milliseconds(200);
        options.InitialAutopilot = AutopilotConfig.Default with
        {
            LastContactThreshold = Duration.Milliseconds(500),
            ServerStabilizationTime = Duration.Milliseconds(200),
        };
    }

    /// <summary>Returns what gives a server an engine and <see cref="RunningTime"/>, and leaves the default timings.</summary>
    public static Action<RaftServerOptions> Defaults(string engine) => options =>
    {
        options.Engine = Engines.Of(engine);
        options.SystemTime = RunningTime.Clock;
    };

    /// <summary>Keeps autopilot from removing a server that a test has stopped, however long the test takes to go on.</summary>
    public static void KeepDeadServers(RaftServerOptions options) =>
        options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false };

    /// <summary>
    /// Prevents elections after the first, for tests whose writes can have no session, such as those of the HTTP API. After an
    /// election, their outcome may be unknown.
    /// </summary>
    public static void KeepLeader(RaftServerOptions options)
    {
        options.ElectionTimeout = Duration.Seconds(60);
        options.FailureTimeout = Duration.Seconds(60);
        options.RequestTimeout = Duration.Seconds(80);
    }

    /// <summary>For tests that queue so many requests that the last one could time out on a slow machine.</summary>
    public static void NoRequestTimeout(RaftServerOptions options) => options.RequestTimeout = Duration.Seconds(3_600);

    /// <summary>Connects a server to a hub, at NAME:1. A function may change each message that it receives.</summary>
    public static void Connect(RaftServerOptions options, LoopbackHub hub, Func<ServerMessage, ServerMessage>? change = null)
    {
        ServerAddress address = options.Address = new($"{options.Name}:1");
        options.Transport = received => hub.Connect(
            address, change is null ? received : envelope => received(envelope with { Message = change(envelope.Message) }));
    }

    /// <summary>Starts a cluster, which uses TCP unless a hub is given.</summary>
    public static async Task<LocalCluster> StartAsync(
        int servers = 3,
        string? directory = null,
        LoopbackHub? hub = null,
        Func<string, IStateMachine>? stateMachine = null,
        Action<RaftServerOptions>? configure = null,
        string engine = Engines.Builtin,
        ILoggerFactory? loggers = null)
    {
        LocalCluster cluster = new(new LocalClusterOptions
        {
            Servers = servers,
            DataFolder = directory,
            StateMachine = stateMachine,
            Loggers = loggers,
            Configure = options =>
            {
                Configure(options);
                options.Engine = Engines.Of(engine);
                configure?.Invoke(options);
                if (hub is not null)
                {
                    Connect(options, hub);
                }
            },
        });
        await TestReport.Current.Add(cluster).StartAsync().DefaultTimeout();
        return cluster;
    }

    /// <summary>Creates a server without a network. It is ephemeral, unless it is given a data directory.</summary>
    public static ServerHost Single(IStateMachine? stateMachine = null, Action<RaftServerOptions>? configure = null)
    {
        RaftServerOptions options = new() { Name = "s1", Address = new ServerAddress("s1:1") };
        Configure(options);
        LoopbackHub hub = new();
        options.Transport = received => hub.Connect(options.Address, received);
        configure?.Invoke(options);
        options.Ephemeral = options.DataFolder is null;
        return TestReport.Current.Add(new ServerHost(options, stateMachine));
    }

    /// <summary>Starts a <see cref="Single"/> server.</summary>
    public static async Task<ServerHost> StartSingleAsync(
        IStateMachine? stateMachine = null, Action<RaftServerOptions>? configure = null)
    {
        ServerHost server = Single(stateMachine, configure);
        await server.StartAsync().DefaultTimeout();
        return server;
    }

    /// <summary>Starts an application that has a server.</summary>
    public static Task StartHostAsync(IHost host)
    {
        TestReport.Current.Add(host.Services.GetRequiredService<ServerHost>());
        return host.StartAsync().DefaultTimeout();
    }

    /// <summary>Opens a session that adds no entries of its own to the log unless it is disposed.</summary>
    public static Task<ClientSession> OpenSessionAsync(IOperator through) =>
        ClientSession.OpenAsync([through], new() { KeepsAlive = false, Time = RunningTime.Clock }).DefaultTimeout();

    /// <summary>Repeats a request, which an election may fail, until it has a reply of a type.</summary>
    /// <typeparam name="T">The type of the reply.</typeparam>
    public static async Task<T> ReplyAsync<T>(IOperator through, ServerRequest request)
        where T : ServerReply =>
        (T)await Wait.UntilAsync(() => through.RequestAsync(request), static reply => reply is T, typeof(T).Name);

    /// <summary>Repeats a removal until the server is gone. An attempt that an election fails may still remove it.</summary>
    public static Task RemoveAsync(IOperator through, RemoveServerRequest request) => Wait.UntilAsync(
        () => through.RequestAsync(request), static reply => reply is DoneReply or ErrorReply { Kind: ServerErrorKind.NotFound });

    /// <summary>Reads the sum of a <see cref="SumMachine"/>.</summary>
    public static async Task<long> SumAsync(IOperator through, bool stale = false) =>
        SumMachine.SumOf(await ReplyAsync<QueryReply>(through, new QueryRequest(new byte[1], stale)));

    /// <summary>
    /// Adds 1 to a <see cref="SumMachine"/> several times, each exactly once whichever server leads, and returns the index of the
    /// last command. The session stays open, so that no entry follows.
    /// </summary>
    public static async Task<LogIndex> AddAsync(IOperator through, int times)
    {
        ClientSession session = await OpenSessionAsync(through);
        LogIndex last = LogIndex.Zero;
        for (int i = 0; i < times; i++)
        {
            last = (await session.ApplyWithIndexAsync(SumMachine.Add(1).Payload).DefaultTimeout()).Index;
        }

        return last;
    }

    /// <summary>Runs code that blocks or computes on a thread of its own, without a time limit.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    public static Task<T> OnThreadAsync<T>(Func<T> work) => Task.Factory
        .StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Asks for a transfer until a server leads.</summary>
    public static Task LeadAsync(LocalCluster cluster, LocalServer server) => Wait.UntilAsync(async () =>
        await server.RequestAsync(new TransferLeadershipRequest(server.Status.Id.Value, null)) is TransferLeadershipReply
        && cluster.Leader == server);

    /// <summary>Runs the health check of a server, which reports a failure with the given status.</summary>
    public static Task<HealthCheckResult> CheckHealthAsync(
        ServerHost server, TimeSpan? timeout, HealthStatus failure = HealthStatus.Unhealthy)
    {
        RaftHealthCheck check = new(server, timeout);
        return check.CheckHealthAsync(new() { Registration = new("raft", check, failure, []) });
    }

    /// <summary>Requests the health until it meets the condition.</summary>
    public static Task<AutopilotState> HealthAsync(
        IOperator through, Func<AutopilotState, bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.ForAsync(
            async () => await through.RequestAsync(new GetAutopilotHealthRequest()) is AutopilotHealthReply { State: { } state }
                && holds(state) ? state : null,
            what);
}
