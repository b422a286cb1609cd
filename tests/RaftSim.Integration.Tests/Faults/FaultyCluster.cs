using System.Buffers.Binary;
using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Servers on DotNext that live through a schedule of faults while callers write and read.</summary>
internal sealed partial class FaultyCluster : IAsyncDisposable
{
    // FsCheck starts many at once. One cluster with its clients keeps most of a core busy.
    private static readonly SemaphoreSlim _runs = new(Environment.ProcessorCount);
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(20);

    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentDictionary<string, DotNextNode> _nodes = new(StringComparer.Ordinal);

    // The servers that have led since their last start.
    private readonly ConcurrentDictionary<LocalServer, bool> _led = new();
    private readonly ConcurrentDictionary<Term, int> _leaders = new();
    private readonly List<Task> _callers = [];
    private readonly SumHistory _history = new();
    private readonly FaultyNetwork _network;
    private readonly LocalCluster _cluster;
    private readonly Setup _setup;
    private volatile string? _twoLeaders;
    private volatile bool _isQuiet;
    private volatile bool _isOver;

    private FaultyCluster(Setup setup)
    {
        _setup = setup;
        _network = new FaultyNetwork(ServersMax) { Sent = NoteHeartbeat };
        _cluster = new LocalCluster(new LocalClusterOptions
        {
            Servers = setup.Servers,
            DataFolder = _folder.Path,
            StateMachine = _ => setup.IsOnDisk ? new FileSum() : new SumMachine(),
            Configure = Configure,
        });
    }

    private int Count => _cluster.Servers.Count;

    /// <summary>
    /// Runs a schedule, mends everything, and asks the judge of histories; ends early when a write is lost. Returns what is
    /// wrong; <see langword="null"/> for nothing.
    /// </summary>
    public static async Task<string?> RunAsync(Setup setup, IReadOnlyList<FaultStep> steps)
    {
        await _runs.WaitAsync();
        try
        {
            return await RunOneAsync(setup, steps);
        }
        finally
        {
            _runs.Release();
        }
    }

    private static async Task<string?> RunOneAsync(Setup setup, IReadOnlyList<FaultStep> steps)
    {
        await using FaultyCluster world = new(setup);
        using IDisposable subscription = world._cluster.Subscribe(world.NoteLeader);
        await world._cluster.StartAsync().WaitAsync(Quick.SafetyNet);
        await world.ServeAsync(world._cluster.Servers[0]);
        world._cluster.Servers.ToList().ForEach(world.StartCallers);
        foreach (FaultStep step in steps)
        {
            if (world._history.Loss is null)
            {
                await world.DoAsync(step);
            }
        }

        await (setup.ChangesMembership ? world.ConvergeAsync() : world.MendAsync());
        world._isOver = true;
        await Task.WhenAll(world._callers).WaitAsync(Quick.SafetyNet);
        return world._twoLeaders ?? world._history.Judge() ?? world._cluster.Completion.Exception?.InnerException?.ToString();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _isOver = true;
        _network.Heal();
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    // Each server has to serve again, unless a write is lost: a server that has it never agrees with the others. A follower
    // only forwards, so each earlier leader also has to serve as the leader.
    private async Task MendAsync()
    {
        _network.Heal();
        foreach (LocalServer server in _cluster.Servers)
        {
            await ReturnAsync(server);
        }

        foreach (LocalServer server in _cluster.Servers)
        {
            await ServeAsync(server);
        }

        foreach (LocalServer server in _led.Keys)
        {
            TransferLeadershipRequest transfer = new(server.Status.Id.Value, null);
            await UntilDoneAsync(
                $"{server.Name} did not lead again", async () => await server.RequestAsync(transfer) is TransferLeadershipReply);
            await ServeAsync(server);
        }
    }

    private void NoteLeader(LocalServer server, ServerEvent raised)
    {
        if (raised.Code.Action == EventAction.Lead)
        {
            _led[server] = true;
        }
    }

    // Only a leader sends heartbeats with a term.
    private void NoteHeartbeat(int sender, Envelope envelope)
    {
        if (envelope.Message is { Kind: ServerMessageKind.Raft, Raft: { Kind: RaftMessageKind.Heartbeat, Term: var term } }
            && term != Term.Zero && _leaders.GetOrAdd(term, sender) is var first && first != sender)
        {
            _twoLeaders = $"s{first + 1} and s{sender + 1} have both led in term {term}";
        }
    }

    private void StartCallers(LocalServer server) => _callers.AddRange(
        Task.Run(() => CallAsync(server, isWriter: true)), Task.Run(() => CallAsync(server, isWriter: false)));

    private static async Task TicksAsync(int count)
    {
        using PeriodicTimer clock = new(_tick);
        for (int i = 0; i < count; i++)
        {
            await clock.WaitForNextTickAsync();
        }
    }

    private void Configure(RaftServerOptions options)
    {
        Quick.Configure(options);
        options.ElectionTimeout = Duration.Milliseconds(_setup is { Servers: <= 3, ChangesMembership: false } ? 200 : 400);
        options.HeartbeatInterval = Duration.Milliseconds(40);
        options.RequestTimeout = Duration.Milliseconds(1_500);
        options.RpcHoldTimeout = Duration.Milliseconds(500);
        options.SnapshotEntries = 20;
        options.TrailingEntries = 4;
        options.InitialAutopilot = options.InitialAutopilot with
        {
            CleanupDeadServers = _setup.ChangesMembership, EnableRedundancyZones = _setup.ChangesMembership,
        };
        _network.Attach(options);
        options.Engine = new DotNextEngine { NodeOpened = node => TakeNode(options.Name, node) };
    }

    private void TakeNode(string name, DotNextNode node)
    {
        node.Log.Disabled = _setup.Disabled;
        _nodes[name] = node;
        WatchVotes(name[1] - '1', node);
    }

    private async Task ReturnAsync(LocalServer server)
    {
        if (!server.IsRunning && !_gone.Contains(server))
        {
            await server.StartAsync().WaitAsync(Quick.SafetyNet);
        }
    }

    private async Task CrashAsync(LocalServer server)
    {
        if (server.IsRunning)
        {
            await server.KillAsync().WaitAsync(Quick.SafetyNet);
            _led.TryRemove(server, out _);
            if (_nodes.TryRemove(server.Name, out DotNextNode? node))
            {
                LoseRest(Path.Combine(_folder.Path, server.Name, "dotnext", "log", "checkpoint"), node.Log.DurableIndex);
            }
        }
    }

    // Entries that are not known to be on disk may be lost. The checkpoint has a version, the commit index and the last index.
    private static void LoseRest(string file, long durable)
    {
        byte[] checkpoint = File.ReadAllBytes(file);
        if (checkpoint.Length == 0)
        {
            return;
        }

        Assert.Equal(20, checkpoint.Length);
        Assert.Equal(1, BinaryPrimitives.ReadInt32LittleEndian(checkpoint));
        for (int at = 4; at < checkpoint.Length; at += sizeof(long))
        {
            Span<byte> end = checkpoint.AsSpan(at, sizeof(long));
            BinaryPrimitives.WriteInt64LittleEndian(end, Math.Min(durable, BinaryPrimitives.ReadInt64LittleEndian(end)));
        }

        File.WriteAllBytes(file, checkpoint);
    }

    // Each server has its own callers, so that a server without links delays only them. The reader does not wait for the
    // writer, so a fault finds a read under way and another one waiting.
    private async Task CallAsync(LocalServer server, bool isWriter)
    {
        using PeriodicTimer pace = new(isWriter ? _tick / 4 : _tick);
        for (int i = 0; !_isOver; i++)
        {
            if (!_isQuiet)
            {
                await _history.AskAsync(server, isCommand: isWriter && i % 4 != 0);
            }

            await pace.WaitForNextTickAsync();
        }
    }

    private async Task ServeAsync(LocalServer server)
    {
        await UntilDoneAsync($"no write got through {server.Name}", () => _history.AskAsync(server, isCommand: true));
        await UntilDoneAsync($"no read got through {server.Name}", () => _history.AskAsync(server, isCommand: false));
    }

    private string Describe(LocalServer server) => $"{server.Name}: {server.Failure} {server.Status}, members "
        + string.Join(' ', _nodes.GetValueOrDefault(server.Name)?.Members.List.Names ?? []);

    private async Task UntilDoneAsync(string failure, Func<Task<bool>> attempt)
    {
        long start = RunningTime.Clock.GetTimestamp();
        while (_history.Loss is null && !await attempt())
        {
            Assert.True(
                RunningTime.Clock.GetElapsedTime(start) < Quick.SafetyNet,
                $"{failure}: {string.Join("\n", _cluster.Servers.Select(Describe))}");
            await TicksAsync(1);
        }
    }

    /// <summary>The cluster for a schedule.</summary>
    /// <param name="Servers">The number of servers at the start.</param>
    internal sealed record Setup(int Servers)
    {
        /// <summary>The guards that are off, as planted bugs.</summary>
        public LogGuards Disabled { get; init; }

        /// <summary>Whether the state machines keep their state on disk.</summary>
        public bool IsOnDisk { get; init; }

        /// <summary>Whether the schedule may change the membership. Then autopilot also prunes, and keeps zones.</summary>
        public bool ChangesMembership { get; init; }
    }
}
