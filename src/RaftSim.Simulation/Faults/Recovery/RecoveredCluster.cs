using System.Text;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// Starts a recovered server in a separate world. It must commit exactly the recovered log, accept commands again at higher
/// indexes, admit a lost server only with an empty data directory, and give that server the same state.
/// </summary>
/// <param name="origin">The world that the data directories come from.</param>
/// <param name="recoveries">The indexes that clients have got after its recoveries.</param>
/// <param name="survivor">The recovered data directory.</param>
/// <param name="address">The address of the recovered server.</param>
/// <param name="random">The source of all random decisions.</param>
internal sealed class RecoveredCluster(
    World origin, RecoveredIndexes recoveries, OfflineDataDirectory survivor, ServerAddress address, Prng random)
{
    private const int RoundsMax = 100;

    private static readonly Duration _timeout = Duration.Seconds(30);

    private readonly World _world = Fork(origin, random.NextUInt64(), survivor.Entries);
    private readonly int _recovered = survivor.Server.Number;
    private readonly List<int> _running = [survivor.Server.Number];

    /// <summary>Runs the forked world. Throws <see cref="ViolationException"/> if an invariant is violated.</summary>
    /// <param name="oldDisk">The data directory with which a lost server returns; <see langword="null"/> for none.</param>
    public void Run(OfflineDataDirectory? oldDisk)
    {
        origin.Log($"a copy of s{_recovered} starts in another world");
        try
        {
            // Either every server has all others as initial peers, or the lost ones send join requests.
            bool allArePeers = address == origin.AddressOf(_recovered) && random.Chance(1, 2);
            Start(allArePeers);
            RequireCommand(_recovered);
            int[] lost = [.. Enumerable.Range(0, origin.ServerCount).Except(_running)];
            if (oldDisk is not null)
            {
                ReturnWithOldDisk(oldDisk, allArePeers);
            }
            else if (lost.Length > 0 && random.Chance(1, 2))
            {
                RejoinLostServer(lost[random.Below((ulong)lost.Length)], allArePeers);
            }

            _running.ForEach(RequireSession);
            RequireSameState();
            _world.Observer.RequireLogs();
        }
        catch (SimulationFailedException)
        {
            throw new ViolationException(RecoveryRun.Name, $"in a copy of s{_recovered} that was recovered at index "
                + $"{survivor.Last.Index}: {_world.Loop.Violation!.Explanation}");
        }

        origin.Log("the recovered cluster has worked");
        origin.Tracer.Include(_world);
    }

    private void Start(bool allArePeers)
    {
        int[] all = [.. Enumerable.Range(0, origin.ServerCount)];
        _world.Addresses.Move(all, [.. all.Select(server => server == _recovered ? address : origin.AddressOf(server))]);
        Configure(_world.At(_recovered), allArePeers ? all : _running, join: []);
        Install(survivor);
        _world.Restart(_recovered);
        Await(() => _world.At(_recovered).IsObserved, "the recovered server does not start");
        if (!_world.Status(_recovered).Configuration.Servers.SequenceEqual(survivor.Configuration.Servers))
        {
            _world.Fail(RecoveryRun.Name, "the recovered server starts with another configuration");
        }

        if (random.Chance(1, 3))
        {
            _world.RunFor(Duration.Milliseconds(1L << (int)random.Below(12)));
            _world.Crash(_recovered);
            _world.Restart(_recovered);
        }
    }

    private void Install(OfflineDataDirectory copy)
    {
        SimServer server = _world.At(copy.Server.Number);
        server.Disk.CloneFrom(copy.Disk, random);
        if (copy.State is { } state)
        {
            TallyStateDirectory files = new(() => _world.Now);
            files.Write(state.Index, state.State, state.Checkpoint, Duration.Zero);
            server.StateDirectory = files;
        }
    }

    private void StartLostServer(int server, bool allArePeers)
    {
        Configure(
            _world.At(server), allArePeers ? Enumerable.Range(0, origin.ServerCount) : [server], allArePeers ? [] : [address]);
        _world.Restart(server);
        _running.Add(server);
    }

    private void RejoinLostServer(int server, bool allArePeers)
    {
        StartLostServer(server, allArePeers);
        RequireCommand(server);
    }

    // The server must stay out with its log intact, even if an operator asks for a join. An empty directory brings it back.
    private void ReturnWithOldDisk(OfflineDataDirectory copy, bool allArePeers)
    {
        int server = copy.Server.Number;
        origin.Log($"s{server} returns with its old disk");
        _world.Commits.Returned = new(server, origin.Commits);
        MakeKnown(_world, copy.Entries);
        Install(copy);
        StartLostServer(server, allArePeers);
        Await(() => IsAdmitted() || IsRefused(), $"server {server} has returned with its old disk, and is not refused");
        RequireFailure(server, new QueryRequest(new byte[1], Stale: false));
        if (random.Chance(1, 2))
        {
            (int contacted, int other) = random.Chance(1, 2) ? (server, _recovered) : (_recovered, server);
            RequireFailure(contacted, new JoinRequest([_world.AddressOf(other)]));
        }

        _world.Kill(server);
        _running.Remove(server);
        if (IsAdmitted() || new OfflineDataDirectory(_world.At(server), origin.Commits, random).Last != copy.Last)
        {
            _world.Fail(RecoveryRun.Name, $"server {server} was removed by the recovery, but is admitted or has a changed log");
        }

        origin.Log($"s{server} stays out until its disk is wiped");
        _world.Processes.Wipe(server);
        _world.Commits.Returned = null;
        RejoinLostServer(server, allArePeers);

        bool IsAdmitted() => _world.Status(_recovered).Configuration.Contains(copy.Reading.Id);

        bool IsRefused() => _world.History.Any(
            static one => one.Code is { Action: EventAction.JoinCluster, Reason: ReasonCode.RemovedByRecovery });
    }

    private void RequireFailure(int server, ServerRequest request)
    {
        SimRequest sent = _world.Call(server, request);
        Await(() => sent.IsOver, $"server {server} does not reply to {request}");
        if (sent.Reply is not (ErrorReply or JoinReply { Joined: 0 }))
        {
            _world.Fail(RecoveryRun.Name, $"after the return of a removed server, server {server} replies with {sent.Reply}");
        }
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
        CommandReply reply = RequireReply<CommandReply>(
            server, "command", () => new ProposeRequest(Encoding.UTF8.GetBytes($"recovered {_world.Requests.Count}")));
        recoveries.Check(_world, "index", reply.Index);
    }

    private void RequireSession(int server)
    {
        SessionReply reply =
            RequireReply<SessionReply>(server, "session", static () => new OpenSessionRequest(OpenSessionRequest.LifetimeMax));
        recoveries.Check(_world, "session id", reply.Session);
    }

    private TReply RequireReply<TReply>(int server, string kind, Func<ServerRequest> create)
        where TReply : ServerReply
    {
        SimRequest? request = null;
        Await(IsDone, $"no {kind} succeeds through server {server}");
        return (TReply)request!.Reply!;

        bool IsDone()
        {
            bool hasFailed = request is { IsOver: true, Reply: not TReply };
            if ((request is null || hasFailed) && !_world.Status(server).Leader.IsNone)
            {
                request = _world.Call(server, create());
            }

            return request?.Reply is TReply;
        }
    }

    private void RequireSameState()
    {
        Await(() => _running.TrueForAll(server => _world.Status(server).Commit == _world.Committed), "a server lacks entries");
        Await(() => _running.TrueForAll(server => StateOf(server).SequenceEqual(StateOf(_recovered))), "the states diverge");
    }

    private ReadOnlySpan<byte> StateOf(int server) => _world.At(server).Apply!.QueryNow(default).Result.GetValueOrDefault().Span;

    // Replicating a long log over a slow link takes time, so the timeout restarts while logs or snapshots grow.
    private void Await(Func<bool> condition, string message)
    {
        for (int rounds = 0; rounds < RoundsMax; rounds++)
        {
            long operations = _running.Sum(_world.Disks.DiskOperations);
            if (_world.RunUntil(condition, _timeout + origin.Delays.Admission))
            {
                return;
            }

            if (_running.Sum(_world.Disks.DiskOperations) == operations)
            {
                break;
            }
        }

        _world.Fail(RecoveryRun.Name, $"{message}: {_world.DescribeServers()}");
    }

    // Creates a fault-free world like the original, whose servers are down and have empty disks. It checks only elections, and
    // that commits match the given log up to its last index.
    private static World Fork(World origin, ulong seed, List<LogEntry> log)
    {
        World fork = new(seed, origin.ServerCount, new SimOptions
        {
            Network = origin.Delays.ElectionObstacle is null ? origin.Options.Network : LinkOptions.Calm,
            EncodesMessages = origin.Options.EncodesMessages,
            StateMachine = origin.Versions.NewestMachine,
            HashesContents = false,
        });
        new WorldCheckers(fork.Listeners).Add(new BuiltInCheckers(fork).Basic());
        fork.Start();
        Array.ForEach(fork.Servers, server => fork.Processes.Wipe(server.Number));
        fork.Tracer.Trace = origin.Trace;
        fork.Loop.IsCancelled = origin.Loop.IsCancelled;
        ReplicaLog replica = MakeKnown(fork, log);
        RaftStatus committed = SharedStatus.Unknown.Value with { Commit = replica.LastIndex };
        fork.Commits.Record(
            new(0, 0, default, SharedStatus.Unknown.Value, committed, RaftChanges.Commit, replica, committed.Commit.Next));
        return fork;
    }

    // A server may leave its entries on disk, so the checkers must know them before it starts.
    private static ReplicaLog MakeKnown(World fork, List<LogEntry> entries)
    {
        ReplicaLog replica = new(fork.Observer.PrefixHashes);
        entries.ForEach(entry => replica.Append(entry));
        return replica;
    }
}
