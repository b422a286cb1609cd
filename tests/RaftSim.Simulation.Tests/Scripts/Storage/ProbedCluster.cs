using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Directories;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// A cluster for scripts about snapshots. Its servers run <see cref="ProbedMachine"/>s, keep no trailing entries,
/// and are never removed. Server 0 leads at first.
/// </summary>
internal sealed class ProbedCluster : ScriptedCluster
{
    /// <summary>The usual <see cref="CommonServerOptions.SnapshotEntries"/>.</summary>
    public const int Every = 10;

    /// <summary>Enough for two heartbeats and a snapshot, and far too short for a retry.</summary>
    public static readonly Duration Soon = Duration.Milliseconds(350);

    /// <summary>The election timeout, and the period of checkpoints.</summary>
    public static readonly Duration Second = Duration.Seconds(1);

    private readonly ProbedMachine[] _probes;
    private IStateMachine _next = new ProbedMachine();

    /// <summary>Forms the cluster.</summary>
    /// <param name="random">Decides everything.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="change">Changes the settings of a server.</param>
    /// <param name="syncDelay">The first <see cref="SyncDelay"/>.</param>
    public ProbedCluster(
        Prng random, int servers, Func<int, ServerOptions, ServerOptions>? change = null, Duration? syncDelay = null)
        : base(random, Soon)
    {
        SyncDelay = syncDelay;
        _probes = new ProbedMachine[servers];
        Create(servers, new SimOptions
        {
            EncodesMessages = random.Chance(1, 2),
            StateMachine = () => _next,
            Configure = (server, options) => change?.Invoke(server, Adjust(options)) ?? Adjust(options),
        });
        foreach (SimServer server in World.Servers)
        {
            World.Wipe(server.Number);
            server.StateDirectory = new TallyStateDirectory(() => World.Now);
            server.Code.IsNewInstalled = true;
            Start(server.Number);
        }

        Await(() => World.Leader == 0 && World.Node(0).State.Autopilot is not null, Second * 2, "no cluster forms");
        World.RunFor(random.Between(Soon / 2, Soon));
    }

    /// <summary>Server 0.</summary>
    public SimServer First => World.Servers[0];

    /// <summary>That of the next <see cref="ProbedDiskMachine"/>; <see langword="null"/> for states in memory.</summary>
    public Duration? SyncDelay { get; set; }

    /// <summary>The numbers of the chunks that servers have asked for, in order.</summary>
    public List<ulong> Asked { get; } = [];

    /// <summary>The number of commands that were acknowledged.</summary>
    public int Written { get; private set; }

    /// <summary>The state machine of the last start of a server.</summary>
    public ProbedMachine this[int server] => _probes[server];

    /// <inheritdoc/>
    public override void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message is { Kind: ServerMessageKind.SnapshotRequest, Body: SnapshotRequest request })
        {
            Asked.Add(request.Chunk);
        }
    }

    /// <summary>Starts a server, or starts it again.</summary>
    public void Start(int server, ProbedMachine? probe = null)
    {
        World.Kill(server);
        _probes[server] = probe ?? new();
        _next = SyncDelay is { } delay ? new ProbedDiskMachine(this[server], Files(server), delay) : this[server];
        World.Restart(server);
    }

    /// <summary>Returns the files of a state on disk.</summary>
    public TallyStateDirectory Files(int server) => (TallyStateDirectory)World.At(server).StateDirectory!;

    public RaftStatus Status(int server) => World.Status(server);

    /// <summary>Returns the events with a code that a server has raised since its last start.</summary>
    public ServerEvent[] Events(int server, EventAction action, EventPhase phase, ReasonCode reason = ReasonCode.None) =>
        [.. EventsOf(server).Where(raised => raised.Code == new EventCode(action, phase, reason))];

    public int Taken(int server) => Events(server, EventAction.TakeSnapshot, EventPhase.Done).Length;

    public int Fetched(int server) => Events(server, EventAction.FetchSnapshot, EventPhase.Done).Length;

    /// <summary>Returns the stored snapshot of a server, as <c>raftsim storage</c> finds it.</summary>
    public SnapshotReading? Stored(int server) => DataDirectoryCopy.Of(World.At(server)).Inspect().Snapshot;

    public bool HasUnfinished(int server) => World.At(server).Disk.Files.Any(SnapshotFormat.IsTempFile);

    /// <summary>Sends commands to the leader, one after the other, and leaves time for a snapshot after each.</summary>
    public void Write(int commands, int bytes = 4)
    {
        for (int i = 0; i < commands; i++)
        {
            Ask<CommandReply>(World.Leader!.Value, new ProposeRequest(new byte[bytes]));
            Written++;
            World.RunFor(Duration.Milliseconds(15));
        }
    }

    /// <summary>Sends commands until something is true, which must not take more than a number of them.</summary>
    public void WriteUntil(Func<bool> condition, int most, string otherwise, int bytes = 4)
    {
        for (int commands = 0; !condition(); commands++)
        {
            Assert.True(commands < most, $"{otherwise} after {most} commands");
            Write(1, bytes);
        }
    }

    /// <summary>Stops servers, and writes until the leader has dropped entries that they lack.</summary>
    public void LeaveBehind(params int[] servers)
    {
        Array.ForEach(servers, World.Kill);
        LogIndex had = Status(0).LastIndex;
        WriteUntil(() => Status(0).LogStart.Index > had, 5 * Every, "the leader does not drop its log");
    }

    /// <summary>Moves leadership from server 0.</summary>
    public void Transfer(int to) => Ask<TransferLeadershipReply>(0, new TransferLeadershipRequest(Status(to).Self.Value, null));

    /// <summary>Decides about each chunk that a server sends.</summary>
    public void OnChunks(Func<SnapshotChunk, Verdict> rule) => World.Network.Rule = (_, _, sent) =>
        sent.Message is { Kind: ServerMessageKind.SnapshotChunk, Body: SnapshotChunk chunk } ? rule(chunk) : Verdict.Keep;

    /// <summary>Keeps the entries after an index from a server. It still gets heartbeats and snapshots.</summary>
    public void Withhold(int server, LogIndex after) => World.Network.Rule = (_, to, sent) =>
        to == server && sent.Message.Kind == ServerMessageKind.Raft && sent.Message.Raft.Entries.Span is [.., var last]
        && last.Index > after
            ? Verdict.Drop
            : Verdict.Keep;

    /// <summary>Requires that something becomes true after a time, and neither much sooner nor later.</summary>
    public void AwaitAfter(Duration span, Func<bool> condition, string what)
    {
        Assert.True(!World.RunUntil(condition, span - Soon), $"{what} sooner than after {span}");
        Assert.True(World.RunUntil(condition, Soon * 2), $"{what} later than after {span}");
    }

    /// <summary>Ends all losses. The running servers must get all commands in time, and be left with nothing half done.</summary>
    public void RequireCaughtUp(Duration within)
    {
        World.Network.Rule = null;
        int[] running = [.. Enumerable.Range(0, World.ServerCount).Where(World.IsUp)];
        Await(() => Array.TrueForAll(running, server => this[server].Commands == Written), within, "a server does not catch up");
        Await(() => Array.TrueForAll(running, server => this[server].OpenParts == 0 && !HasUnfinished(server)), Soon,
            "a source, a sink or a file of a snapshot is not released");
    }

    private static ServerOptions Adjust(ServerOptions options) => options with
    {
        HeartbeatInterval = Duration.Milliseconds(100),
        SnapshotEntries = Every,
        SnapshotChunkBytes = SnapshotFormat.ChunkBytesMin,
        TrailingEntries = 0,
        InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
    };
}
