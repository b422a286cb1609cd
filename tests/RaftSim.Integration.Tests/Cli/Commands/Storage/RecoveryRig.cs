using System.Collections.Concurrent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Which servers take snapshots and compact their logs.</summary>
public enum Compacted
{
    /// <summary>No server.</summary>
    None,

    /// <summary>The server that is recovered.</summary>
    Recovered,

    /// <summary>All other servers.</summary>
    Others,

    /// <summary>All servers.</summary>
    All,
}

/// <summary>How a server that a recovery has removed finds the recovered server.</summary>
public enum ReturnsAs
{
    /// <summary>By its old command, while the recovered server still lists it as an initial peer.</summary>
    Peer,

    /// <summary>By its old command, while the recovered server lists only itself.</summary>
    UnlistedPeer,

    /// <summary>By <c>--join</c>, while the recovered server lists only itself.</summary>
    Joiner,
}

/// <summary>
/// A cluster of initial peers, of which s1 is recovered. Each phase adds another number to the state machine, so the digits of a
/// sum show which writes it has.
/// </summary>
internal sealed class RecoveryRig : IAsyncDisposable
{
    /// <summary>The name of the server that is recovered.</summary>
    public const string Recovered = "s1";

    private const long CommonWrite = 1;
    private const long KeptWrite = 1_000;
    private const long DroppedWrite = 1_000_000;

    private readonly TempDirectory _directory = new();
    private readonly ConcurrentDictionary<ServerAddress, int> _messagesToRecovered = new();
    private readonly ConcurrentQueue<FileSum> _machinesOnDisk = new();
    private readonly ManualCluster _cluster;
    private readonly Compacted _compacted;
    private readonly bool _isOnDisk;
    private string[] _initialPeers = [];

    public RecoveryRig(string engine, Compacted compacted, bool isOnDisk = false)
    {
        _compacted = compacted;
        _isOnDisk = isOnDisk;
        _cluster = new(_directory.Path, NewMachine) { Engine = engine };
    }

    /// <summary>Whether autopilot removes dead servers.</summary>
    public bool Prunes { get; init; }

    /// <summary>The sum of the acknowledged writes that the recovered server must have.</summary>
    public long RecoveredSum { get; private set; }

    /// <summary>The sum of the writes that the other servers had acknowledged when they were lost.</summary>
    public long LostSum { get; private set; }

    /// <summary>The last index of the other servers when they were lost.</summary>
    public LogIndex LostLastIndex { get; private set; }

    public static ServerAddress AddressOf(string name) => new($"{name}:1");

    /// <summary>Returns how many messages the recovered server has received from a server.</summary>
    public int MessagesFrom(ServerHost server) => _messagesToRecovered.GetValueOrDefault(server.Address);

    /// <summary>Listens at the address of a stopped server. Returns how many Raft messages have arrived there.</summary>
    public Func<int> CountRaftMessagesTo(string name)
    {
        int count = 0;
        _cluster.Hub.Connect(
            AddressOf(name), envelope => Interlocked.Add(ref count, envelope.Message.Kind == ServerMessageKind.Raft ? 1 : 0));
        return () => Volatile.Read(ref count);
    }

    /// <summary>Returns whether a server takes snapshots.</summary>
    public bool Compacts(string name) =>
        _compacted == Compacted.All || _compacted == (name is Recovered ? Compacted.Recovered : Compacted.Others);

    /// <summary>Starts a cluster whose servers all have a few writes. Returns them, s1 first.</summary>
    public async Task<ServerHost[]> FormAsync(int count)
    {
        _initialPeers = [.. Enumerable.Range(1, count).Select(static number => $"s{number}")];
        _cluster.Init(Recovered);
        ServerHost[] servers = await Task.WhenAll(_initialPeers.Select(StartWithOldCommandAsync));
        await WriteCommonAsync(await servers.StabilizeAsync(), times: 5);
        await servers.StabilizeAsync();
        return servers;
    }

    /// <summary>Forms a cluster and stops s1. The others acknowledge writes that it lacks, and are then killed.</summary>
    public async Task LoseMajorityAsync(int servers, int droppedWrites)
    {
        ServerHost[] all = await FormAsync(servers);
        ServerHost[] others = all[1..];
        await all[0].StopAsync().DefaultTimeout();
        await AddAsync(others[0], DroppedWrite, droppedWrites);
        LostSum = RecoveredSum + (droppedWrites * DroppedWrite);
        LogIndex middle = all[0].Status.LastIndex + (ulong)(droppedWrites / 2);
        await Wait.UntilAsync(() => HaveStoredState(others, middle));
        LostLastIndex = (await others.StabilizeAsync(voters: servers)).Status.LastIndex;
        await Task.WhenAll(others.Select(static other => other.KillAsync())).DefaultTimeout();
    }

    /// <summary>Runs <c>raftsim storage recover</c> on a server's directory.</summary>
    public Task RecoverAsync(string name) => InProcess.EndAsync(
        0, _directory.Path, null, "storage", "recover", "--data-dir", name, "--peers", $"{name}={AddressOf(name)}", "--yes");

    /// <summary>Recovers the first of several servers with the others, as releases up to 0.14.0 could.</summary>
    public void RecoverSeveral(params string[] names) => SeveralSurvivors.Recover(
        Path.Combine(_directory.Path, names[0]), [.. names.Select(static name => $"{AddressOf(name)}")]);

    /// <summary>Starts a server with all initial peers.</summary>
    public Task<ServerHost> StartWithOldCommandAsync(string name) => StartAsync(_cluster, name, _initialPeers);

    /// <summary>Starts the recovered server with the initial peers that this way to return needs.</summary>
    public Task<ServerHost> StartRecoveredAsync(ReturnsAs way) =>
        StartAsync(_cluster, Recovered, way == ReturnsAs.Peer ? _initialPeers : [Recovered]);

    /// <summary>Starts another server again.</summary>
    public Task<ServerHost> ReturnAsync(string name, ReturnsAs way) =>
        way == ReturnsAs.Joiner ? StartAsync(_cluster, name, peers: []) : StartWithOldCommandAsync(name);

    /// <summary>Deletes the data directory of a stopped server.</summary>
    public void DeleteDirectory(string name) => Directory.Delete(Path.Combine(_directory.Path, name), recursive: true);

    /// <summary>Makes writes before the recovery that the recovered server has.</summary>
    public async Task WriteCommonAsync(ServerHost through, int times)
    {
        await AddAsync(through, CommonWrite, times);
        RecoveredSum += times * CommonWrite;
    }

    /// <summary>Makes writes after the recovery.</summary>
    public async Task WriteKeptAsync(ServerHost through, int times)
    {
        await AddAsync(through, KeptWrite, times);
        RecoveredSum += times * KeptWrite;
    }

    /// <summary>Recovers a stopped server's directory alone, and returns its sum. It runs in a network of its own.</summary>
    public async Task<long> SumOfDirectoryAsync(string name)
    {
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", name);
        await RecoverAsync(name);
        await using ManualCluster alone = new(_directory.Path, NewMachine) { Engine = _cluster.Engine };
        return await TestBed.SumAsync(await StartAsync(alone, name, [name]));
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    // The session applies each write exactly once, whichever server leads.
    private static async Task AddAsync(ServerHost through, long number, int times)
    {
        ClientSession session = await TestBed.OpenSessionAsync(through);
        for (int i = 0; i < times; i++)
        {
            await session.ApplyWithIndexAsync(SumMachine.Add(number).Payload).DefaultTimeout();
        }
    }

    // The snapshot of a state on disk is only a stub, which a leader may leave far behind that state.
    private bool HaveStoredState(ServerHost[] servers, LogIndex index) => _isOnDisk
        ? _machinesOnDisk.Count(machine => machine.Persisted.Any(persisted => persisted > index)) == servers.Length
        : servers.All(server => !Compacts(server.Name) || server.Status.Snapshot.Index > index);

    private IStateMachine NewMachine()
    {
        if (!_isOnDisk)
        {
            return new SumMachine();
        }

        FileSum machine = new();
        _machinesOnDisk.Enqueue(machine);
        return machine;
    }

    // A server without initial peers joins the recovered one.
    private Task<ServerHost> StartAsync(ManualCluster cluster, string name, string[] peers) =>
        cluster.StartAsync(name, AddressOf(name).Value, options =>
        {
            Array.ForEach(peers, peer => options.Peers.Add(new ListedPeer(peer, AddressOf(peer))));
            if (peers.Length == 0)
            {
                options.Join.Add(AddressOf(Recovered));
            }

            if (Compacts(name))
            {
                options.SnapshotEntries = 10;
                options.TrailingEntries = 2;
                options.SegmentBytes = 4_096;
            }

            if (name is Recovered)
            {
                options.Transport = received => cluster.Hub.Connect(options.Address, envelope =>
                {
                    received(envelope);
                    _messagesToRecovered.AddOrUpdate(envelope.FromAddress, 1, static (_, count) => count + 1);
                });
            }

            options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = Prunes };
            options.RpcHoldTimeout = Duration.Milliseconds(300);
            options.RequestTimeout = Duration.Seconds(2);
        });
}
