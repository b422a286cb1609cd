using System.Collections.Concurrent;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// When a task of the public API has completed, every property that describes its outcome is already true. So these tests assert
/// immediately after the await. Where no gate can force the order, they repeat, and find the race when pinned to one core.
/// </summary>
public sealed class CompletedTaskTests
{
    private const int Repetitions = 10;
    private const long FailsAt = 13;

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_failed_to_start_is_stopped(string engine)
    {
        bool failsToRestore = false;
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1,
            stateMachine: _ => failsToRestore ? new SumMachine { HasNoSnapshots = true } : new SumMachine(),
            configure: static options => options.SnapshotEntries = 8,
            engine: engine);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await TestBed.AddAsync(server, 20);
        await Wait.UntilAsync(() => server.Status.Snapshot != default);
        await server.StopAsync().DefaultTimeout();

        failsToRestore = true;
        for (int i = 0; i < Repetitions; i++)
        {
            await Assert.ThrowsAsync<ServerFailedException>(() => server.StartAsync()).DefaultTimeout();
            Assert.Equal(LocalServerState.Stopped, server.State);
            Assert.True(server.Host!.Completion.IsFaulted);
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_started_server_has_delivered_its_start_event(string engine)
    {
        for (int i = 0; i < Repetitions; i++)
        {
            await using ServerHost host = TestBed.Single(configure: options => options.Engine = Engines.Of(engine));
            ConcurrentQueue<ServerEventKind> events = [];
            using IDisposable subscription = host.Subscribe(raised => events.Enqueue(raised.Kind));

            await host.StartAsync().DefaultTimeout();

            Assert.True(host.Status.IsStarted);
            Assert.Contains(ServerEventKind.Started, events);
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_killed_server_has_no_leadership_session(string engine)
    {
        for (int i = 0; i < Repetitions / 3; i++)
        {
            await using ServerHost host = TestBed.Single(configure: options => options.Engine = Engines.Of(engine));
            TaskCompletionSource<(Tenure, CancellationToken)> began = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Task job = host.RunLeaderJobAsync((session, token) => Task.FromResult(began.TrySetResult((session, token))));
            await host.StartAsync().DefaultTimeout();
            (Tenure session, CancellationToken token) = await began.Task.DefaultTimeout();

            await host.KillAsync().DefaultTimeout();

            Assert.Equal((true, false), (token.IsCancellationRequested, session.IsCurrent));
            await job.DefaultTimeout();
        }
    }

    [Fact]
    public async Task A_server_has_stopped_when_its_leader_job_has_completed()
    {
        using Gate applying = new();
        await using ServerHost host = TestBed.Single(new StubStateMachine { OnApply = (_, _) => applying.Pass() });
        Task job = host.RunLeaderJobAsync(static (_, _) => Task.CompletedTask);
        await host.StartAsync().DefaultTimeout();
        Task<ServerReply> command = host.RequestAsync(new ProposeRequest(new byte[1]));
        await applying.WhenReachedAsync();

        // The shutdown fails the command, and then waits for the state machine.
        Task killed = host.KillAsync();
        await command.DefaultTimeout();
        Assert.False(job.IsCompleted);
        applying.Open();

        await job.DefaultTimeout();
        Assert.True(host.Completion.IsCompleted);
        await killed;
    }

    // The shutdown waits for the state machine for up to this timeout.
    [Fact]
    public async Task A_server_stops_although_its_request_timeout_exceeds_the_range_of_timers()
    {
        ServerHost host =
            await TestBed.StartSingleAsync(configure: static options => options.RequestTimeout = Duration.Seconds(86_400 * 100));

        await host.StopAsync().DefaultTimeout();

        Assert.True(host.Completion.IsCompletedSuccessfully);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_is_faulted_when_its_failed_server_has_stopped(bool isDisposed)
    {
        for (int i = 0; i < Repetitions; i++)
        {
            await using LocalCluster cluster = await TestBed.StartAsync(
                servers: 1, hub: new(), stateMachine: static _ => new SumMachine(FailsAt) { HasNoSnapshots = true });
            LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
            Assert.IsType<ErrorReply>(await server.RequestAsync(SumMachine.Add(FailsAt)).DefaultTimeout());

            await (isDisposed ? cluster.DisposeAsync().AsTask() : server.StopAsync()).DefaultTimeout();

            Assert.True(cluster.Completion.IsFaulted);
        }
    }

    [Fact]
    public async Task A_wait_for_a_leader_ends_when_the_leader_is_back_or_the_cluster_is_disposed()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, hub: new());
        (LocalServer server, _) = await cluster.StabilizeAsync();

        server.CutOff();
        Task<LocalServer> wait = cluster.WaitForLeaderAsync();
        server.Reconnect();
        Assert.Same(server, await wait.DefaultTimeout());

        await server.PauseAsync().DefaultTimeout();
        wait = cluster.WaitForLeaderAsync();
        server.Resume();
        Assert.Same(server, await wait.DefaultTimeout());

        await server.KillAsync().DefaultTimeout();
        wait = cluster.WaitForLeaderAsync();
        await cluster.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => wait.DefaultTimeout());
    }

    // Another server may act on a message at once, and complete a transfer before the sender's event loop iteration ends.
    // Only the first message of a term counts: a leader that steps down still sends those that it has queued.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_publishes_its_role_before_it_sends_a_message_as_leader(string engine)
    {
        ConcurrentDictionary<Term, RaftRole> roleAtFirstMessage = [];
        LoopbackHub hub = new();
        FaultyNetwork network = new();
        await using LocalCluster cluster = await TestBed.StartAsync(configure: options =>
        {
            options.Address = new($"{options.Name}:1");
            options.Transport = received => network.Wrap(options.Address, hub.Connect(options.Address, received));
            options.Engine = Engines.Of(engine);
        });
        (_, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer target = others[0];
        network.Sent = (from, envelope) =>
        {
            if (from == target.Address && IsFromLeader(envelope.Message))
            {
                roleAtFirstMessage.TryAdd(envelope.Message.Raft.Term, target.Status.Role);
            }
        };

        await TestBed.LeadAsync(cluster, target);
        await Wait.UntilAsync(() => !roleAtFirstMessage.IsEmpty);

        Assert.Equal([RaftRole.Leader], roleAtFirstMessage.Values.Distinct());

        bool IsFromLeader(ServerMessage message) => message.Kind == ServerMessageKind.Raft && (engine == Engines.Builtin
            ? message.Raft.Kind == RaftMessageKind.Append
            : message.Raft.Kind == RaftMessageKind.Heartbeat && message.Raft.Term != Term.Zero);
    }

    [Fact]
    [Vetted]
    public async Task A_transfer_through_a_third_server_is_visible_on_it()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers);
        for (int i = 0; i < Repetitions; i++)
        {
            (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
            ServerId target = others[0].Status.Id;

            Assert.IsType<TransferLeadershipReply>(
                await others[1].RequestAsync(new TransferLeadershipRequest(target.Value, null)).DefaultTimeout());

            Assert.Same(others[0], cluster.Leader);
            Assert.Equal((target, target), (leader.Status.Leader, others[1].Status.Leader));
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_restore_through_a_follower_is_visible_on_it(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: static _ => new SumMachine(), configure: TestBed.KeepLeader, engine: engine);
        (_, LocalServer[] others) = await cluster.StabilizeAsync();
        RaftClient client = new(others[0]);
        await using MemoryStream archive = new();
        await TestBed.AddAsync(others[0], 1);
        await client.SaveAsync(archive).DefaultTimeout();
        await client.WaitForIndexAsync(await TestBed.AddAsync(others[0], 1)).DefaultTimeout();

        await client.RestoreAsync(archive).DefaultTimeout();

        Assert.Equal(1, SumMachine.SumOf(await others[0].RequestAsync(new QueryRequest(new byte[1], Stale: true))));
    }

    [Fact]
    public async Task A_second_disposal_of_a_session_waits_for_the_first()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, hub: new());
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        ClientSession session = await ClientSession.OpenAsync([server]).DefaultTimeout();
        await server.PauseAsync().DefaultTimeout();

        Task[] disposals = [session.DisposeAsync().AsTask(), session.DisposeAsync().AsTask()];

        Assert.DoesNotContain(disposals, static disposal => disposal.IsCompleted);
        server.Resume();
        await Task.WhenAll(disposals).DefaultTimeout();
    }

    [Fact]
    public async Task A_second_disposal_of_a_transport_waits_for_the_first()
    {
        using Gate delivery = new();
        TcpTransport transport = TcpHarness.Open(TcpHarness.Defaults, new("127.0.0.1:0"), _ => delivery.Pass());
        Envelope message = new EnvelopeSamples(1).Envelope(ServerMessageKind.StatsRequest) with { ToAddress = transport.Address };
        Assert.True(transport.TrySend(message));
        await delivery.WhenReachedAsync();

        Task[] disposals = [transport.DisposeAsync().AsTask(), transport.DisposeAsync().AsTask()];

        Assert.DoesNotContain(disposals, static disposal => disposal.IsCompleted);
        delivery.Open();
        await Task.WhenAll(disposals).DefaultTimeout();
    }
}
