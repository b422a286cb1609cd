using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// A world that is installed as the manual says: its servers need <c>raftsim storage init</c>, and all have the same initial
/// peers and join addresses. A careless operator can form a second cluster in it, so it has no checkers of Raft.
/// </summary>
internal sealed class InstalledCluster
{
    private const int RoundsMax = 90;

    private static readonly Duration _round = Duration.Seconds(1);
    private static readonly Duration _requestLifetime = Duration.Seconds(3_600);

    private readonly Prng _random;
    private readonly int _initialPeers;

    /// <summary>Starts the servers with empty data directories.</summary>
    public InstalledCluster(Prng random, int servers, SimEngine engine)
    {
        _random = random;
        _initialPeers = random.Chance(1, 2) ? servers : 1 + (int)random.Below((ulong)servers);
        FaultKind[] kinds = [FaultKind.Drop, FaultKind.Duplicate, FaultKind.Reorder, FaultKind.LateCopy];
        World = new(random.NextUInt64(), servers, new SimOptions
        {
            Engine = engine,
            HashesContents = false,
            Network = kinds.Where(_ => random.Chance(1, 2))
                .Aggregate(LinkOptions.Calm, static (network, kind) => FaultCatalogue.Degrade(network, kind, level: 1)),
            Configure = Configure,
        });
        new WorldCheckers(World.Listeners).Add(new FormedOnRequest(World), new InitWithdrawn(World), new RemovedStayOut(World));
        World.Start();
    }

    public World World { get; }

    /// <summary>The leader's configuration if it is committed; otherwise <see langword="null"/>.</summary>
    public Configuration? Committed =>
        World.Leader is int leader && World.Status(leader) is { HasCommittedThisTerm: true } status
        && status.ConfigurationIndex <= status.Commit ? status.Configuration : null;

    /// <summary>Whether all servers vote in one cluster, and know that.</summary>
    public bool IsComplete => Committed?.VoterCount == World.ServerCount && Array.TrueForAll(World.Servers, server =>
        server.IsObserved && server.Status.Leader == World.Status(World.Leader!.Value).Self
        && server.Status.DurableIndex == World.Status(World.Leader.Value).LastIndex);

    /// <summary>Returns a random server.</summary>
    public int AnyServer() => (int)_random.Below((ulong)World.ServerCount);

    /// <summary>Initializes one initial peer, and waits for the whole cluster.</summary>
    public void Form()
    {
        Init((int)_random.Below((ulong)_initialPeers), _requestLifetime);
        Await(() => IsComplete, "the servers form no cluster after init");
    }

    /// <summary>For some seconds, crashes and isolates servers. A careless playbook meanwhile initializes any of them.</summary>
    public void Disturb(bool isCareless)
    {
        for (ulong steps = _random.Below(10); steps > 0; steps--)
        {
            int server = AnyServer();
            if (_random.Chance(1, 3))
            {
                World.Crash(server);
            }

            if (isCareless && _random.Chance(1, 2))
            {
                Init(server, _random.Chance(1, 2) ? _requestLifetime : _random.Between(Duration.Zero, _round * 3));
            }

            World.Restart(server);
            if (World.ServerCount > 1 && _random.Chance(1, 4))
            {
                World.Links.Isolate(AnyServer());
            }
            else if (_random.Chance(1, 2))
            {
                World.Links.Heal();
            }

            World.RunFor(_random.Between(Duration.Zero, _round * 3));
        }

        World.Links.Heal();
    }

    /// <summary>Restarts a server with an empty data directory. Returns the action that restarts it with the old one.</summary>
    public Action Unmount(int number)
    {
        SimServer server = World.At(number);
        World.Crash(number);
        SimDisk volume = new(_random, new SimDiskOptions(), static (_, _) => { });
        volume.CloneFrom(server.Disk, _random);
        (ServerOptions options, SharedStatus status) = (server.Options, server.LastStatus);
        server.Disk.Wipe();
        server.Options = options with { InitRequest = NewRequest() };
        server.LastStatus = SharedStatus.Unknown;
        World.Log(server, "lacks its volume");
        World.Restart(number);
        return () =>
        {
            World.Crash(number);
            server.Disk.Wipe();
            server.Disk.CloneFrom(volume, _random);
            server.Options = options;
            server.LastStatus = status;
            World.Log(server, "has its volume again");
            World.Restart(number);
        };
    }

    /// <summary>Runs the world until a condition holds, and meanwhile repeats an operator's action every second.</summary>
    public void Await(Func<bool> condition, string failure, Action? action = null)
    {
        for (int rounds = 0; !condition(); rounds++)
        {
            if (rounds == RoundsMax)
            {
                World.Fail("liveness", $"{failure}: {World.DescribeServers()}");
            }

            action?.Invoke();
            World.RunUntil(condition, _round);
        }
    }

    // As ServerHost.InitCluster does, it leaves a member alone.
    private void Init(int number, Duration lifetime)
    {
        SimServer server = World.At(number);
        if (!HasCluster(server))
        {
            ((SimInitRequest)server.Options.InitRequest!).Create(lifetime);
            World.Log(server, $"is initialized, with a request that expires in {lifetime.Rounded()}");
        }
    }

    // A server of DotNext stores its cluster before its first entry.
    private bool HasCluster(SimServer server) => World.Options.Engine.IsBuiltIn
        ? server.Status.DurableIndex > LogIndex.Zero
        : !new OfflineDataDirectory(server, World.Options.Engine, World.Commits, _random).Reading.State.Cluster.IsNone;

    private SimInitRequest NewRequest() => new(() => World.Now);

    // The same as RaftServerOptions.ToServerOptions derives from these settings.
    private ServerOptions Configure(int server, ServerOptions defaults)
    {
        ServerOptions options = Processes.WithShortTimeouts(defaults);
        bool isInitial = server < _initialPeers;
        bool hasOtherPeers = isInitial && _initialPeers > 1;
        return options with
        {
            InitRequest = NewRequest(),
            Peers = isInitial ? [.. options.Peers.Take(_initialPeers)] : [options.Peers[server]],
            IsOutsidePeers = !isInitial,
            Join = [.. from peer in options.Peers where hasOtherPeers || peer.Address != options.Address select peer.Address],
            FormationDelay = options.AnnounceInterval * 3,
            HeartbeatInterval = Duration.Milliseconds(100),
        };
    }
}
