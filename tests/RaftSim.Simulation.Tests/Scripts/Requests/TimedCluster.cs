using System.Text;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// A cluster in which every message takes one <see cref="Hop"/>, disks and state machines are much faster, and clocks are exact.
/// So a caller's time shows how many messages it has waited for.
/// </summary>
internal sealed class TimedCluster : ScriptedCluster
{
    /// <summary>The server that leads at first.</summary>
    public const int Leader = 0;

    public TimedCluster(ulong seed)
        : base(new Prng(seed), AtOnce) => Follower = Random.Within(1, 2);

    public static Duration Hop => Duration.Milliseconds(1);

    /// <summary>Enough for a few round trips, and far less than the time between two heartbeats.</summary>
    public static Duration AtOnce => Hop * 12;

    /// <summary>Enough for a server to catch up after lost messages or a start.</summary>
    public static Duration Soon => Duration.Milliseconds(400);

    /// <summary>A network, disks and state machines that always take the same time.</summary>
    public static SimOptions Exact => new()
    {
        Network = new() { DelayMin = Hop, DelayMean = Duration.Zero },
        Disk = new() { OperationMin = Hop / 100, OperationMax = Hop / 100, SyncMin = Hop / 100, SyncMax = Hop / 100 },
        ApplyMean = Duration.Zero,
    };

    /// <summary>The linearizable query for the number of notes.</summary>
    public static QueryRequest Count => new(default);

    /// <summary>One of the two followers of a cluster of three.</summary>
    public int Follower { get; }

    /// <summary>The other follower.</summary>
    public int Other => 3 - Follower;

    public int[] Servers => [.. Enumerable.Range(0, World.ServerCount)];

    public ServerOptions Options => World.At(Leader).Options;

    public Term FirstTerm { get; private set; }

    /// <summary>The only server whose election timeout can start an election.</summary>
    public int Candidate { get; set; } = Leader;

    /// <summary>Selects the messages that are lost, by the numbers of sender and receiver.</summary>
    public Func<int, int, ServerMessage, bool>? Loses { get; set; }

    /// <summary>Replaces the messages that a server sends, given its number.</summary>
    public Func<int, ServerMessage, ServerMessage>? Rewrites { get; set; }

    public Forwarding Forwarding { get; set; }

    /// <summary>The forwarded requests and the requests for stats so far, including lost ones.</summary>
    public List<Envelope> Asked { get; } = [];

    /// <summary>Starts the servers, and waits until they know each other. Their timers are then in any phase.</summary>
    public void Form(Func<ServerOptions, ServerOptions>? change = null, int servers = 3, Func<IStateMachine>? machine = null)
    {
        SimOptions faultFree = Exact with
        {
            EncodesMessages = Random.Chance(1, 4),
            StateMachine = machine ?? (static () => new CountingMachine()),
            Configure = (_, options) => change?.Invoke(Usual(options)) ?? Usual(options),
            TransportOf = (server, transport) => new Transport(this, server, transport),
        };
        Create(servers, faultFree);
        World.Network.Rule = FilterMessage;
        AwaitLeader();
        FirstTerm = World.Status(Leader).Term;
        World.RunFor(Random.Between(Soon, Soon * 2));

        static ServerOptions Usual(ServerOptions options) => options with
        {
            HeartbeatInterval = Duration.Milliseconds(100),
            RequestTimeout = Duration.Seconds(4),
            RpcHoldTimeout = Duration.Seconds(3),
            InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
        };
    }

    public CountingMachine MachineOf(int server) => (CountingMachine)World.StateMachine(server);

    /// <summary>Starts a server again, with a value for <see cref="CommonServerOptions.SkipCommands"/> if there is one.</summary>
    public void Restart(int server, string? skips = null)
    {
        World.Kill(server);
        World.At(server).SkipCommands = skips;
        World.Restart(server);
    }

    /// <summary>
    /// Waits until no timer of an earlier request or election is left, which would move the checks of time limits.
    /// </summary>
    public void Rest() => World.RunFor(Options.ElectionTimeout);

    /// <summary>Lets the state machine of a server take longer than any script for its next work.</summary>
    public void Stall(int server) => World.At(server).ApplyMean = SimWorld.DurationMax;

    /// <summary>Loses the entries after an index on their way to some servers. A probe that must be rejected arrives.</summary>
    public Func<int, int, ServerMessage, bool> EntriesAfter(LogIndex last, params int[] servers) => (_, to, message) =>
        message.Raft is { Kind: RaftMessageKind.Append } append && servers.Contains(to)
        && append.Index + (ulong)append.Entries.Length > last && append.Index <= LogIndex.Max(last, World.Status(to).LastIndex);

    /// <summary>Sends a command to the leader, and returns its index.</summary>
    public LogIndex Write(string note = "note") => Ask<CommandReply>(Leader, Note(note)).Index;

    /// <summary>Requires that a request ends with an error exactly after a time, and that the error contains a text.</summary>
    public void RequireError(SimRequest asked, Duration after, ServerErrorKind kind, string text = "")
    {
        ErrorReply error = ReplyTo<ErrorReply>(asked, after);
        Duration waited = asked.AnsweredAt!.Value - asked.AskedAt;
        Assert.True(waited == after && error.Kind == kind && error.Text.Contains(text, StringComparison.Ordinal),
            $"server {asked.Server} ends {asked.Request} after {waited} with {error}, not after {after} with {kind} {text}");
    }

    /// <summary>Requires that every server soon has a number of notes.</summary>
    public void RequireNotes(int count)
    {
        foreach (int server in Servers)
        {
            int kept = CountingMachine.CountIn(ReplyTo<QueryReply>(Send(server, Count), Soon).Result);
            Assert.True(kept == count, $"server {server} has {kept} notes, not {count}");
        }
    }

    public SavedPartReply Save() => Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false));

    /// <summary>Begins to restore a saved state, and returns the step that verifies it.</summary>
    public RestoreStep Upload(SavedPartReply saved)
    {
        LogIndex name = Ask<CommandReply>(Leader, new RestoreSnapshotRequest(
            new(RestoreVerb.Begin) { Bytes = saved.Content.Length }, Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        Ask<CommandReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, name, 0), saved.Content));
        return new(RestoreVerb.Verify, name, 1);
    }

    /// <summary>Restores a saved state, as if it came from a cluster with a longer log.</summary>
    public void Restore(SavedPartReply saved)
    {
        RestoreStep step = Upload(saved);
        Ask<CommandReply>(Leader, new RestoreSnapshotRequest(step));
        step = step with { Verb = RestoreVerb.Commit, SavedIndex = saved.Last.Index + 1_000 };
        Ask<CommandReply>(Leader, new RestoreSnapshotRequest(step));
    }

    /// <summary>Runs the world until the <see cref="Candidate"/> has committed an entry as the leader.</summary>
    public void AwaitLeader() => Await(
        () => World.Leader == Candidate && World.Status(Candidate).HasCommittedThisTerm, Options.ElectionTimeout * 6,
        $"server {Candidate} does not lead");

    private Verdict FilterMessage(int from, int to, Envelope sent) =>
        (sent.Message.Raft.Kind == RaftMessageKind.PreVote && from != Candidate) || Loses?.Invoke(from, to, sent.Message) == true
            ? Verdict.Drop
            : Verdict.Keep;

    // The network decides at random whether a sender notices a loss.
    private sealed class Transport(TimedCluster cluster, int server, ITransport network) : ITransport
    {
        public bool TrySend(in Envelope envelope)
        {
            if (envelope.Message.Kind is ServerMessageKind.Forward or ServerMessageKind.StatsRequest)
            {
                cluster.Asked.Add(envelope);
            }

            ServerMessage message = cluster.Rewrites?.Invoke(server, envelope.Message) ?? envelope.Message;
            return envelope.Message.Kind != ServerMessageKind.Forward || cluster.Forwarding == Forwarding.Works
                ? network.TrySend(envelope with { Message = message })
                : cluster.Forwarding == Forwarding.Lost;
        }
    }
}
