using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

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

    private readonly ForkedWorld _fork = new(origin, survivor.Entries, random);
    private readonly int _recovered = survivor.Server.Number;
    private readonly List<int> _running = [survivor.Server.Number];

    private World World => _fork.World;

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
            int[] lost = [.. _fork.Servers.Except(_running)];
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
            World.Observer.RequireLogs();
        }
        catch (SimulationFailedException)
        {
            throw new ViolationException(RecoveryRun.Name, $"in a copy of s{_recovered} that was recovered at index "
                + $"{survivor.Last.Index}: {World.Loop.Violation!.Explanation}");
        }

        origin.Log("the recovered cluster has worked");
        origin.Tracer.Include(World);
    }

    private void Start(bool allArePeers)
    {
        _fork.Place(_recovered, address);
        _fork.Configure(_recovered, allArePeers ? _fork.Servers : _running, join: []);
        _fork.Install(survivor);
        World.Restart(_recovered);
        Await(() => World.At(_recovered).IsObserved, "the recovered server does not start");
        if (!World.Node(_recovered).Consensus!.LatestConfiguration.Servers.SequenceEqual(survivor.Configuration.Servers))
        {
            World.Fail(RecoveryRun.Name, "the recovered server starts with another configuration");
        }

        if (random.Chance(1, 3))
        {
            World.RunFor(Duration.Milliseconds(1L << (int)random.Below(12)));
            World.Crash(_recovered);
            World.Restart(_recovered);
        }
    }

    private void StartLostServer(int server, bool allArePeers)
    {
        _fork.Configure(server, allArePeers ? _fork.Servers : [server], allArePeers ? [] : [address]);
        World.Restart(server);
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
        World.Commits.Returned = new(server, origin.Commits);
        _fork.Install(copy);
        StartLostServer(server, allArePeers);
        Await(() => IsAdmitted() || IsRefused(), $"server {server} has returned with its old disk, and is not refused");
        RequireFailure(server, new QueryRequest(new byte[1], Stale: false));
        if (random.Chance(1, 2))
        {
            (int contacted, int other) = random.Chance(1, 2) ? (server, _recovered) : (_recovered, server);
            RequireFailure(contacted, new JoinRequest([World.AddressOf(other)]));
        }

        World.Kill(server);
        _running.Remove(server);
        if (IsAdmitted()
            || new OfflineDataDirectory(World.At(server), origin.Options.Engine, origin.Commits, random).Last != copy.Last)
        {
            World.Fail(RecoveryRun.Name, $"server {server} was removed by the recovery, but is admitted or has a changed log");
        }

        origin.Log($"s{server} stays out until its disk is wiped");
        World.Processes.Wipe(server);
        World.Commits.Returned = null;
        RejoinLostServer(server, allArePeers);

        bool IsAdmitted() => World.Status(_recovered).Configuration.Contains(copy.Reading.Id);

        bool IsRefused() => World.History.Any(
            static one => one.Code is { Action: EventAction.JoinCluster, Reason: ReasonCode.RemovedByRecovery });
    }

    private void RequireFailure(int server, ServerRequest request)
    {
        SimRequest sent = World.Call(server, request);
        Await(() => sent.IsOver, $"server {server} does not reply to {request}");
        if (sent.Reply is not (ErrorReply or JoinReply { Joined: 0 }))
        {
            World.Fail(RecoveryRun.Name, $"after the return of a removed server, server {server} replies with {sent.Reply}");
        }
    }

    private void RequireCommand(int server)
    {
        CommandReply reply = RequireReply<CommandReply>(
            server, "command", () => new ProposeRequest(Encoding.UTF8.GetBytes($"recovered {World.Requests.Count}")));
        recoveries.Check(World, "index", reply.Index);
    }

    private void RequireSession(int server)
    {
        SessionReply reply =
            RequireReply<SessionReply>(server, "session", static () => new OpenSessionRequest(OpenSessionRequest.LifetimeMax));
        recoveries.Check(World, "session id", reply.Session);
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
            if ((request is null || hasFailed) && !World.Status(server).Leader.IsNone)
            {
                request = World.Call(server, create());
            }

            return request?.Reply is TReply;
        }
    }

    private void RequireSameState()
    {
        Await(() => _running.TrueForAll(server => World.Status(server).Commit == World.Committed), "a server lacks entries");
        Await(() => _running.TrueForAll(server => StateOf(server).SequenceEqual(StateOf(_recovered))), "the states diverge");
    }

    private ReadOnlySpan<byte> StateOf(int server) => World.At(server).Apply!.QueryNow(default).Result.GetValueOrDefault().Span;

    // Replicating a long log over a slow link takes time, so the timeout restarts while logs or snapshots grow.
    private void Await(Func<bool> condition, string message)
    {
        for (int rounds = 0; rounds < RoundsMax; rounds++)
        {
            long operations = _running.Sum(World.Disks.DiskOperations);
            if (World.RunUntil(condition, _timeout + origin.Delays.Admission))
            {
                return;
            }

            if (_running.Sum(World.Disks.DiskOperations) == operations)
            {
                break;
            }
        }

        World.Fail(RecoveryRun.Name, $"{message}: {World.DescribeServers()}");
    }
}
