using System.Text;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Folders;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// Starts the survivors of a recovery in a separate world. They must commit exactly the recovered log, accept commands again,
/// admit a lost server with an empty data directory, and converge on the same state.
/// </summary>
/// <param name="origin">The world that the data directories come from.</param>
/// <param name="survivors">The surviving data directories, the recovered one first.</param>
/// <param name="address">The address of the recovered server.</param>
/// <param name="random">The source of all random decisions.</param>
internal sealed class RecoveredCluster(SimWorld origin, List<OfflineDataDirectory> survivors, ServerAddress address, Prng random)
{
    private const int RoundsMax = 100;

    private static readonly Duration _timeout = Duration.Seconds(30);

    private readonly SimWorld _world =
        Fork(origin, random.NextUInt64(), [.. survivors.Select(static survivor => survivor.Entries)]);
    private readonly List<int> _running = [.. survivors.Select(static survivor => survivor.Server.Number)];

    /// <summary>Runs the forked world. Throws <see cref="ViolationException"/> if an invariant is violated.</summary>
    public void Run()
    {
        string copies = string.Join(", ", _running.Select(static server => $"s{server}"));
        origin.Log($"copies of {copies} start in another world");
        try
        {
            // Either every server has all others as initial peers, or the lost ones send join requests.
            bool allArePeers = address == origin.AddressOf(_running[0]) && random.Chance(1, 2);
            Start(allArePeers);
            _running.ForEach(RequireCommand);
            int[] lost = [.. Enumerable.Range(0, origin.ServerCount).Except(_running)];
            if (lost.Length > 0 && random.Chance(1, 2))
            {
                RejoinLostServer(lost[random.Below((ulong)lost.Length)], allArePeers);
            }

            RequireSameState();
            _world.RequireLogs();
        }
        catch (SimulationFailedException)
        {
            throw new ViolationException(RecoveryRun.Name, $"in copies of {copies}, of which the first was recovered at index "
                + $"{survivors[0].Last.Index}: {_world.Result.Violation!.Explanation}");
        }

        origin.Log("the recovered cluster has worked");
        origin.Tracer.Include(_world);
    }

    private void Start(bool allArePeers)
    {
        int[] all = [.. Enumerable.Range(0, origin.ServerCount)];
        _world.Addresses.Move(all, [.. all.Select(server => server == _running[0] ? address : origin.AddressOf(server))]);
        foreach (OfflineDataDirectory survivor in survivors)
        {
            SimServer server = _world.At(survivor.Server.Number);
            Configure(server, allArePeers ? all : _running, join: []);
            server.Disk.CloneFrom(survivor.Disk, random);
            if (survivor.State is { } state)
            {
                TallyStateDirectory files = new(() => _world.Now);
                files.Write(state.Index, state.State, state.Checkpoint, Duration.Zero);
                server.StateDirectory = files;
            }
        }

        _running.ForEach(_world.Restart);
        Await(() => _world.At(_running[0]).IsObserved, "the recovered server does not start");
        if (!_world.Status(_running[0]).Configuration.Servers.SequenceEqual(survivors[0].Configuration.Servers))
        {
            _world.Fail(RecoveryRun.Name, "the recovered server starts with another configuration");
        }

        if (random.Chance(1, 3))
        {
            _world.RunFor(Duration.Milliseconds(1L << (int)random.Below(12)));
            _running.ForEach(server => _world.Crash(server));
            _running.ForEach(_world.Restart);
        }
    }

    private void RejoinLostServer(int server, bool allArePeers)
    {
        Configure(
            _world.At(server), allArePeers ? Enumerable.Range(0, origin.ServerCount) : [server], allArePeers ? [] : [address]);
        _world.Restart(server);
        _running.Add(server);
        RequireCommand(server);
    }

    private void Configure(SimServer server, IEnumerable<int> peers, ServerAddress[] join) =>
        server.Options = origin.At(server.Number).Options with
        {
            Address = server.Options.Address,
            Peers = [.. peers.Select(peer => new ListedPeer($"s{peer}", _world.AddressOf(peer)))],
            Join = join,
            WaitToJoin = false,
        };

    private void RequireCommand(int server)
    {
        SimRequest? request = null;
        Await(IsDone, $"no command succeeds through server {server}");

        bool IsDone()
        {
            bool hasFailed = request is { IsOver: true, Reply: not CommandReply };
            if ((request is null || hasFailed) && !_world.Status(server).Leader.IsNone)
            {
                request = _world.Propose(server, Encoding.UTF8.GetBytes($"recovered {_world.Requests.Count}"));
            }

            return request?.Reply is CommandReply;
        }
    }

    private void RequireSameState()
    {
        Await(() => _running.TrueForAll(server => _world.Status(server).Commit == _world.Committed), "a server lacks entries");
        Await(() => _running.TrueForAll(server => StateOf(server).SequenceEqual(StateOf(_running[0]))), "the states diverge");

        ReadOnlySpan<byte> StateOf(int server) => _world.At(server).Apply!.QueryNow(default).Result.GetValueOrDefault().Span;
    }

    // Replicating a long log over a slow link takes time, so the timeout restarts while logs or snapshots grow.
    private void Await(Func<bool> condition, string message)
    {
        for (int rounds = 0; rounds < RoundsMax; rounds++)
        {
            long operations = _running.Sum(_world.DiskOperations);
            if (_world.RunUntil(condition, _timeout + origin.Runner.Delays.Admission))
            {
                return;
            }

            if (_running.Sum(_world.DiskOperations) == operations)
            {
                break;
            }
        }

        _world.Fail(RecoveryRun.Name, $"{message}: {Liveness.Describe(_world)}");
    }

    // Creates a fault-free world like the original, whose servers are down and have empty disks. It checks only elections, and
    // that commits match the first of the given logs up to its last index.
    private static SimWorld Fork(SimWorld origin, ulong seed, IReadOnlyList<List<LogEntry>> logs)
    {
        SimWorld fork = new(seed, origin.ServerCount, new SimOptions
        {
            Network = origin.Runner.Delays.ElectionObstacle is null ? origin.Options.Network : LinkOptions.Calm,
            EncodesMessages = origin.Options.EncodesMessages,
            StateMachine = origin.Versions.NewestMachine,
            Profile = Profile.RecordOnly,
        });
        Array.ForEach(fork.Servers, server => fork.Wipe(server.Number));
        fork.Trace = origin.Trace;
        fork.IsCancelled = origin.IsCancelled;
        ReplicaLog[] replicas = [.. logs.Select(_ => new ReplicaLog(fork.Observer.PrefixHashes))];
        for (int i = 0; i < logs.Count; i++)
        {
            foreach (LogEntry entry in logs[i])
            {
                replicas[i].Append(entry);
            }
        }

        RaftStatus committed = SimWorld.UnknownStatus with { Commit = replicas[0].LastIndex };
        fork.Checkers.History.Observe(
            new(0, 0, default, SimWorld.UnknownStatus, committed, RaftChanges.Commit, replicas[0], committed.Commit.Next));
        return fork;
    }
}
