using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// A fault-free world like another one, in which copies of that world's data directories can run. It checks only elections, and
/// that commits match a given log up to its last index.
/// </summary>
internal sealed class ForkedWorld
{
    private readonly World _origin;
    private readonly Prng _random;

    /// <summary>Creates a world whose servers are down and have empty disks.</summary>
    public ForkedWorld(World origin, IEnumerable<LogEntry> committed, Prng random)
    {
        _origin = origin;
        _random = random;
        World = new(random.NextUInt64(), origin.ServerCount, new SimOptions
        {
            Engine = origin.Options.Engine,
            Network = origin.Delays.ElectionObstacle is null ? origin.Options.Network : LinkOptions.Calm,
            EncodesMessages = origin.Options.EncodesMessages,
            StateMachine = origin.Versions.NewestMachine,
            HashesContents = false,
        });
        new WorldCheckers(World.Listeners).Add(new BuiltInCheckers(World).Basic());
        World.Start();
        Array.ForEach(World.Servers, server => World.Processes.Wipe(server.Number));
        World.Tracer.Trace = origin.Trace;
        World.Loop.IsCancelled = origin.Loop.IsCancelled;
        RecordCommitted(World.Commits, committed);
    }

    public World World { get; }

    /// <summary>The numbers of all servers.</summary>
    public IEnumerable<int> Servers => Enumerable.Range(0, _origin.ServerCount);

    /// <summary>Records in an empty history that a whole log is committed.</summary>
    public void RecordCommitted(CommitHistory history, IEnumerable<LogEntry> log)
    {
        ReplicaLog replica = MakeKnown(log);
        RaftStatus committed = SharedStatus.Unknown.Value with { Commit = replica.LastIndex };
        history.Record(
            new(0, 0, default, SharedStatus.Unknown.Value, committed, RaftChanges.Commit, replica, committed.Commit.Next));
    }

    /// <summary>Gives the recovered server its address, and the others those that they have in the original world.</summary>
    public void Place(int recovered, ServerAddress address) => World.Addresses.Move(
        [.. Servers], [.. Servers.Select(server => server == recovered ? address : _origin.AddressOf(server))]);

    /// <summary>Gives a server its settings from the original world, with other initial peers and join addresses.</summary>
    public void Configure(int server, IEnumerable<int> peers, ServerAddress[] join) =>
        World.At(server).Options = _origin.At(server).Options with
        {
            Address = World.AddressOf(server),
            Peers = [.. peers.Select(peer => new ListedPeer($"s{peer}", World.AddressOf(peer)))],
            Join = join,
            WaitToJoin = false,
        };

    /// <summary>Gives a server the copy of its data directory.</summary>
    public void Install(OfflineDataDirectory copy)
    {
        MakeKnown(copy.Entries);
        SimServer server = World.At(copy.Server.Number);
        server.Disk.CloneFrom(copy.Disk, _random);
        if (copy.State is { } state)
        {
            TallyStateDirectory files = new(() => World.Now);
            files.Write(state.Index, state.State, state.Checkpoint, Duration.Zero);
            server.StateDirectory = files;
        }
    }

    // A server may leave its entries on disk, so the checkers must know them before it starts.
    private ReplicaLog MakeKnown(IEnumerable<LogEntry> entries)
    {
        ReplicaLog replica = new(World.Observer.PrefixHashes);
        foreach (LogEntry entry in entries)
        {
            replica.Append(entry);
        }

        return replica;
    }
}
