using System.Collections.Concurrent;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Directories;

namespace RaftSim.Testing;

/// <summary>
/// Runs a schedule on a <see cref="LocalCluster"/>, with a <see cref="FaultyNetwork"/>, and a <see cref="FaultyDisk"/> for each
/// server.
/// </summary>
internal class RealCluster : ClusterDriver
{
    // One cluster with its clients keeps most of a core busy, and FsCheck may start many concurrently.
    private static readonly SemaphoreSlim _cores = new(Environment.ProcessorCount);
    private static readonly TimeSpan _jobInterval = TimeSpan.FromMilliseconds(200);

    // How long a fault waits for a server's next sync. One that is paused or has no leader may not write at all.
    private static readonly TimeSpan _syncWaitMax = TimeSpan.FromMilliseconds(200);

    private readonly TransportFactory _transport;
    private readonly IRaftEngine? _engine;
    private readonly ServerAddress[] _addresses;
    private readonly ScratchDirectory _directory = new();
    private readonly TempDirectories _replicaDirectories = new();
    private readonly ServerObserver[] _observers;
    private readonly ConcurrentDictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<int, bool> _upgraded = new();
    private readonly ConcurrentDictionary<int, RealServices> _services = new();
    private readonly long _startedAt = TimeProvider.System.GetTimestamp();
    private readonly ConcurrentDictionary<Term, ServerAddress> _leaders = new();
    private readonly ResultComparison _results;
    private readonly RaftInvariants _invariants = new();
    private readonly FaultyDisk[] _disks;
    private readonly ConcurrentDictionary<ServerFailedException, bool> _injectedFailures = new();
    private LocalCluster? _cluster;
    private int _created;
    private bool _hasCore;
    private volatile string? _electionViolation;
    private volatile string? _callbackFailure;

    public RealCluster(ClusterSetup setup, TransportFactory transport, IRaftEngine? engine)
        : base(setup)
    {
        _transport = transport;
        _engine = engine;
        _addresses = [.. Enumerable.Range(0, setup.Capacity).Select(static _ => LoopbackAddresses.Next())];
        _results = new(ReplicaFactory.Of(setup.CreateStateMachine, setup.CreateUpgraded, _replicaDirectories), setup.Codec);
        _observers = [.. Enumerable.Range(0, setup.Capacity).Select(server => new ServerObserver(server, _results, Events))];
        Network = new(setup.Schedule.Seed) { Sent = RecordHeartbeat };
        Prng prng = new(setup.Schedule.Seed);
        bool copiesOnWrite = ulong.IsOddInteger(setup.Schedule.Seed);
        _disks = [.. Enumerable.Range(0, setup.Capacity).Select(disk => new FaultyDisk(prng.Derive((ulong)disk), copiesOnWrite))];
    }

    public FaultyNetwork Network { get; }

    public LocalCluster Nodes => _cluster ?? throw new InvalidOperationException("the cluster was not started");

    public override bool IsSimulated => false;

    public override TimeSpan Elapsed => TimeProvider.System.GetElapsedTime(_startedAt);

    public override IReadOnlyList<AppliedResult> AppliedLog => _results.Log;

    public override int Count => Nodes.Servers.Count;

    /// <summary>Whether commands may throw. A server that stops at one does not fail the test, and needs an operator.</summary>
    protected virtual bool ExpectsExceptions => false;

    private IStateMachine Validator => field ??= Setup.CreateUpgraded!();

    public FaultyLink Link(int from, int to) => Network.Link(_addresses[from], _addresses[to]);

    public override async Task StartAsync()
    {
        await _cores.WaitAsync();
        _hasCore = true;
        _cluster = new(new LocalClusterOptions
        {
            Servers = Setup.Schedule.Servers,
            DataFolder = _directory.Path,
            StateMachine = name => CreateStateMachine(NumberOf(name)),
            LeaderJob = Setup.LeaderJob is null ? null : RunJobAsync,
            Configure = options => Configure(options, _created++),
        });
        _ = _cluster.Subscribe((_, raised) => Events.Record(raised));
        await _cluster.StartAsync();
        for (int server = 0; server < Count; server++)
        {
            StartServices(server);
        }
    }

    public override async Task TickAsync()
    {
        await Task.Delay(TimeSpan.FromMilliseconds(TickMilliseconds), TimeProvider.System);
        ThrowIfServerFailed();
        CheckFailedException.ThrowIf(_electionViolation ?? _invariants.Violation ?? _results.Violation ?? _callbackFailure);
    }

    public override void After(int milliseconds, Action action) =>
        _ = ThenAsync(Task.Delay(TimeSpan.FromMilliseconds(milliseconds), TimeProvider.System), action);

    public override void Send(int server, ServerRequest request, Action<ServerReply> responded)
    {
        ServerObserver observer = _observers[server];
        bool isOlder = Setup.CreateUpgraded is not null && !observer.IsUpgraded;
        Task<ServerReply> response = Nodes.Servers[server].RequestAsync(
            isOlder ? CommandValidation.WithRequiredVersion(request, observer.Machine!, Validator) : request);
        _ = ThenAsync(response, () =>
        {
            // An older version may know fewer queries.
            if (!isOlder || request is not QueryRequest)
            {
                _results.RecordResponse(observer, request, response.Result);
            }

            responded(response.Result);
        });
    }

    public override Task<string?>[] StopServices()
    {
        RealServices[] running = [.. _services.Where(one => IsRunning(one.Key)).Select(static one => one.Value)];
        Array.ForEach(running, static services => services.Stop());
        return [.. running.Select(static services => services.Completion)];
    }

    public override ServerAddress AddressOf(int server) => _addresses[server];

    public override void SetNextAddress(ServerAddress address) => _addresses[Count] = address;

    public override bool IsRunning(int server) => Nodes.Servers[server].IsRunning;

    public override NodeState StateOf(int server)
    {
        ServerStatus status = Nodes.Servers[server].Status;
        return new(
            status.Id, status.Role, status.Term, status.LastIndex, status.Applied, status.Configuration,
                status.ConfigurationIndex, status.Disk);
    }

    public override IStateMachine StateMachineOf(int server) => _observers[server].Machine!;

    public override void WithStateMachines(Action action)
    {
        Lock[] gates = [.. _observers.Select(static observer => observer.Gate)];
        Array.ForEach(gates, static gate => gate.Enter());
        try
        {
            action();
        }
        finally
        {
            Array.ForEach(gates, static gate => gate.Exit());
        }
    }

    public override async Task CrashAsync(int server)
    {
        Note($"s{server} crashes");
        LocalServer node = Nodes.Servers[server];
        string subdirectory = node.Options.Engine is null ? "" : EngineMarker.ServerDirectory;
        await _disks[server].LosePowerAsync(Path.Combine(node.Options.DataFolder!, subdirectory), node.KillAsync());

        // A server must stop at a failed sync, but not by an exception.
        if (_disks[server].HasFailedSync && node.Failure is { InnerException: null } failure)
        {
            _injectedFailures[failure] = true;
        }
    }

    public override Task CrashDuringWriteAsync(int server) => LosePowerAsync([server]);

    public override async Task LosePowerAsync(int[] servers)
    {
        await WaitForSyncAsync(Task.WhenAll(servers.Select(server => _disks[server].HoldSyncsAsync())));

        // An acknowledgement that does not wait for the sync gets the time to reach its client.
        await Task.Delay(TimeSpan.FromMilliseconds(TickMilliseconds), TimeProvider.System);
        await base.LosePowerAsync(servers);
    }

    public override async Task FailDiskAsync(int server)
    {
        _disks[server].FailNextSync();
        await WaitForSyncAsync(Nodes.Servers[server].Host!.Completion);
        await CrashAsync(server);
    }

    public override async Task StartAsync(int server)
    {
        // A restart clears the server's failure.
        ThrowIfServerFailed();
        await _disks[server].StartServerAsync(() => Nodes.Servers[server].StartAsync());
        Note($"s{server} starts");
        StartServices(server);
    }

    public override bool InstallUpgrade(int server) => _upgraded.TryAdd(server, true);

    public override async Task AddServerAsync()
    {
        await Nodes.AddServerAsync();
        StartServices(Count - 1);
    }

    public override Task PauseAsync(int server) => UnlessStoppedAsync(server, static node => node.PauseAsync());

    public override void Resume(int server) => _ = UnlessStoppedAsync(server, static node =>
    {
        node.Resume();
        return Task.CompletedTask;
    });

    public override void Block(int from, int to) => Link(from, to).Block();

    public override void SetLatency(int one, int other, int milliseconds)
    {
        TimeSpan latency = TimeSpan.FromMilliseconds(milliseconds);
        Link(one, other).Latency = latency;
        Link(other, one).Latency = latency;
    }

    public override void SetLoss(int percent)
    {
        foreach (ServerAddress from in _addresses)
        {
            foreach (ServerAddress to in _addresses)
            {
                Network.Link(from, to).LossPercent = from == to ? 0 : percent;
            }
        }
    }

    public override void CutStream(int from, int to, int bytes) => Link(from, to).CutAfter(bytes);

    public override void RefuseConnections(int from, int to) => Link(from, to).RefuseConnections();

    public override void ResetConnections(int one, int other)
    {
        Link(one, other).Reset();
        Link(other, one).Reset();
    }

    public override void SetSyncLatency(int server, int milliseconds) => _disks[server].SetSyncLatency(milliseconds);

    public override void FillDisk(int server) => _disks[server].Fill();

    public override void Heal()
    {
        Network.Heal();
        Array.ForEach(_disks, static disk => disk.Heal());
    }

    public override Task CheckConvergedAsync(ScheduleRun run) => run.RequireAsync("the servers did not agree on the voters", () =>
    {
        IEnumerable<string> reported = run.Members.Select(server => _invariants.VotersOf(Nodes.Servers[server].Name));
        string[] voterLists = [.. reported.Distinct(StringComparer.Ordinal)];
        return Task.FromResult(voterLists.Length == 1 && voterLists[0].Length > 0);
    });

    public override void CompareReplicas() => WithStateMachines(() => _results.RunFinalCheck(
        Enumerable.Range(0, Count).Where(IsRunning).Select(server => _observers[server].AsReplica()), SampleQueries()));

    public override async ValueTask DisposeAsync()
    {
        Heal();
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Delete();
        _replicaDirectories.CloseAll();
        if (_hasCore)
        {
            _cores.Release();
        }
    }

    protected override int EngineVoterCountOf(int server) => _invariants.VoterCountOf(Nodes.Servers[server].Name);

    protected virtual void Configure(RaftServerOptions options, int server)
    {
        Setup.ApplyTo(options, server);
        _numbers[options.Name] = server;
        ServerAddress address = _addresses[server];
        options.Address = address;
        options.Transport = received => Network.Wrap(address, _transport(address, received));
        options.Engine = _engine;
        options.DataFolder = Path.Combine(_directory.Path, options.Name);
        options.ApplyObserver = _observers[server];
        options.IterationObserver = node => _invariants.Observe(options.Name, node);
        options.InterceptDisk = _disks[server].Intercept;
    }

    private static async Task WaitForSyncAsync(Task effect) =>
        await effect.WaitAsync(_syncWaitMax, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task ThenAsync(Task first, Action action)
    {
        try
        {
            await first.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            action();
        }
        catch (Exception failure)
        {
            _callbackFailure ??= $"a request or a timer of the test has failed: {failure}";
        }
    }

    private void ThrowIfServerFailed()
    {
        if (!ExpectsExceptions && _observers.Select(static one => one.FailedCommand).FirstOrDefault(static one => one is not null)
            is { } failed)
        {
            throw failed;
        }

        foreach (LocalServer server in Nodes.Servers)
        {
            if (server.Failure is { } failure && !_injectedFailures.ContainsKey(failure)
                && !(ExpectsExceptions && failure.Message.Contains(ApplyFailure.Explain(""), StringComparison.Ordinal)))
            {
                throw failure;
            }
        }
    }

    // The user's settings may have renamed a server.
    private int NumberOf(string name) => _numbers[name];

    private IStateMachine CreateStateMachine(int server) => _upgraded.ContainsKey(server)
        ? _observers[server].Start(Setup.CreateUpgraded!(), isUpgraded: true)
        : _observers[server].Start(Setup.CreateStateMachine(), isUpgraded: false);

    private void StartServices(int server)
    {
        if (Hosted is not null)
        {
            _services[server] = new(this, Hosted, server, Nodes.Servers[server].Host!, StateMachineOf(server));
        }
    }

    private async Task RunJobAsync(Tenure tenure, CancellationToken cancellation)
    {
        int server = NumberOf(tenure.Server);
        using PeriodicTimer timer = new(_jobInterval, TimeProvider.System);
        while (await timer.WaitForNextTickAsync(cancellation))
        {
            if (Setup.LeaderJob!(tenure.FencingNumber) is { Length: > 0 } command)
            {
                SendForJob(server, command);
            }
        }
    }

    // A server that was asked to leave may stop by itself at any moment.
    private async Task UnlessStoppedAsync(int server, Func<LocalServer, Task> action)
    {
        try
        {
            await action(Nodes.Servers[server]);
        }
        catch (InvalidOperationException) when (!IsRunning(server))
        {
            // There is no process to pause or resume.
        }
    }

    // Only a leader sends heartbeats with a term.
    private void RecordHeartbeat(ServerAddress sender, Envelope envelope)
    {
        if (envelope.Message is not { Kind: ServerMessageKind.Raft, Raft: { Kind: RaftMessageKind.Heartbeat, Term: var term } }
            || term == Term.Zero)
        {
            return;
        }

        ServerAddress first = _leaders.GetOrAdd(term, sender);
        if (first != sender)
        {
            _electionViolation =
                $"s{Array.IndexOf(_addresses, first)} and s{Array.IndexOf(_addresses, sender)} have both led in term {term}";
        }
    }
}
