using System.Buffers;
using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Autopilot;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Three servers that get one build of a counter after another, and keep their verdicts across restarts. Any of them may lead.
/// Unless <see cref="MayRefuse"/> is set, the script fails as soon as one of them refuses requests.
/// </summary>
internal sealed partial class DeployedCluster
{
    private const int SnapshotEntries = 8;

    private static readonly Duration _interval = Duration.Milliseconds(100);
    private static readonly Duration _verdict = _interval * 14;

    private readonly TimedCluster _cluster;
    private readonly SortedSet<LogIndex> _starts = [];
    private Build _build = Build.Old;
    private int? _cutOff;

    public DeployedCluster(ulong seed, Counter counter, bool hasSnapshots)
    {
        _cluster = new(seed);
        _cluster.Form(
            options => options with
            {
                AutopilotStateInterval = _interval,
                SnapshotEntries = hasSnapshots ? SnapshotEntries : options.SnapshotEntries,
                TrailingEntries = hasSnapshots ? 1 : options.TrailingEntries,
            },
            machine: () => counter switch
            {
                Counter.Untyped => new UntypedCounter(_build),
                _ when _build == Build.OtherType => new TypedCounter<LabelledCount>(_build, new()),
                _ => new TypedCounter<Count>(_build, new() { Text = new('a', counter == Counter.LargeState ? 1 << 20 : 1) }),
            });
        _cluster.Loses = (from, to, message) => from == _cutOff || to == _cutOff
            || (from == Unheard && message.Kind == ServerMessageKind.StatsReply);
        _cluster.Rewrites = (from, message) => from == OldRelease && message.Body is Announcement said
            ? ServerMessage.Of(said with { CommandLevel = ClusterCommand.ChecksumRestartLevel - 1 })
            : message;
        Send(Command);
    }

    public enum Counter
    {
        Untyped,
        SmallState,
        LargeState,
    }

    public enum Build
    {
        Old,

        /// <summary>Rewords the result, and raises <c>CodeVersion</c>.</summary>
        Raised,

        /// <summary>Only rewords the result.</summary>
        Unraised,

        /// <summary>Only raises <c>CodeVersion</c>.</summary>
        Harmless,

        /// <summary>Only adds a member to a typed state.</summary>
        OtherType,
    }

    private interface ICount
    {
        int Value { get; set; }

        string Text { get; set; }
    }

    public interface ICounter
    {
        /// <summary>Changes the count, which the next result shows.</summary>
        void Drift(int by);

        /// <summary>Changes a part of the state that no result shows.</summary>
        void HiddenDrift();
    }

    public static ProposeRequest Command => ScriptedCluster.Note("1");

    public bool MayRefuse { get; set; }

    /// <summary>The server that announces the command level of release 0.14.0. It does not begin to lead.</summary>
    public int? OldRelease { get; set; }

    /// <summary>The server whose stats are lost. It does not begin to lead.</summary>
    public int? Unheard { get; set; }

    public int[] Reported => [.. _cluster.Servers.Where(server => VerdictOf(server).IsDetected)];

    /// <summary>How often the running checksum has been seen to restart.</summary>
    public int Restarts => _starts.Count - 1;

    private SimWorld World => _cluster.World;

    public Divergence VerdictOf(int server) => World.Node(server).Divergence;

    public ICounter MachineOf(int server) => (ICounter)World.StateMachine(server);

    /// <summary>Deploys a build to some servers and rolls it back, with writes after each step. Returns the first.</summary>
    public int DeployAndRollBack(Build build, int reached)
    {
        int first = _cluster.Random.Within(0, 2);
        int[] servers = [.. Enumerable.Range(first, reached).Select(static number => number % 3)];
        foreach (int server in servers)
        {
            Deploy(server, build);
            Work();
        }

        foreach (int server in _cluster.Random.Chance(1, 2) ? servers : servers.AsEnumerable().Reverse())
        {
            Deploy(server, Build.Old);
            Work();
        }

        Deploy(_cluster.Random.Within(0, 2), Build.Old);
        Work();
        return first;
    }

    public void Deploy(int number, Build build)
    {
        _build = build;
        SimServer server = World.At(number);
        server.Options = server.Options with { DivergenceBeforeStart = VerdictOf(number) };
        _cluster.Restart(number);
        Run(Soon);
        AwaitLeader();
    }

    /// <summary>Writes enough commands for a snapshot, and waits for all comparisons that follow.</summary>
    public void Work()
    {
        for (int i = 0; i <= SnapshotEntries; i++)
        {
            Send(Command);
        }

        Run(_verdict * 3);
        AwaitLeader();
    }

    /// <summary>Has a command applied, through a server that serves.</summary>
    public void Send(ProposeRequest command)
    {
        int server = Array.Find(_cluster.Servers, server => server != _cutOff && !VerdictOf(server).WithholdsResults);
        ServerReply reply = _cluster.ReplyTo<ServerReply>(_cluster.Send(server, command), _cluster.Options.RequestTimeout);
        Assert.True(MayRefuse || reply is CommandReply or ErrorReply { Kind: ServerErrorKind.OutcomeUnknown }, $"{reply}");
        Run(AtOnce);
    }

    /// <summary>Deploys a build to the first leader, which sends its snapshot to a server before it is reported.</summary>
    public void PassSnapshot(Build build, int to)
    {
        Unheard = 3 - to;
        _build = build;
        _cluster.Restart(Leader);
        _cluster.AwaitLeader();
        _cutOff = to;
        for (int i = 0; i < SnapshotEntries * 3; i++)
        {
            Send(Command);
        }

        _cutOff = null;
        _cluster.Await(() => ChecksumOf(to).HighestVersion > 0, Soon * 5, "the snapshot is not sent");
        Unheard = null;
    }

    public void RestoreOwnState()
    {
        _cluster.Restore(_cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: true)));
        Work();
    }

    /// <summary>Requires that every server that is not refusing serves, and that the leader appends nothing by itself.</summary>
    public void RequireRest()
    {
        foreach (int server in _cluster.Servers.Where(server => !VerdictOf(server).WithholdsResults))
        {
            _cluster.ReplyTo<CommandReply>(_cluster.Send(server, Command), Soon);
        }

        int restarts = Restarts;
        Work();
        Assert.Equal(restarts, Restarts);
    }

    public void RequireRefusalAfterDrift(int server)
    {
        MayRefuse = true;
        MachineOf(server).Drift(1_000);
        Work();
        Assert.Equal([server], _cluster.Servers.Where(one => VerdictOf(one).WithholdsResults));
    }

    private static int VersionOf(Build build) => build is Build.Raised or Build.Harmless ? 1 : 0;

    private static string ResultOf(Build build, int count) =>
        build is Build.Raised or Build.Unraised ? $"the count is {count}" : $"count: {count}";

    private RunningChecksum ChecksumOf(int server) => World.At(server).Apply!.Metadata.Checksum;

    private void AwaitLeader()
    {
        for (int attempt = 0; World.Leader is not { } leader || !World.Status(leader).HasCommittedThisTerm; attempt++)
        {
            Assert.True(attempt < 40, "no server leads");
            int candidate = _cluster.Random.Within(0, 2);
            _cluster.Candidate = candidate == OldRelease || candidate == Unheard ? Leader : candidate;
            Run(_cluster.Options.ElectionTimeout / 2);
        }
    }

    private void Run(Duration span)
    {
        int[] servers = _cluster.Servers;
        _cluster.Forbid(
            () => !MayRefuse && Array.Exists(servers, server => World.At(server).Node is { Divergence.WithholdsResults: true }),
            span,
            "a correct server refuses requests");
        _starts.UnionWith(servers.Select(server => ChecksumOf(server).Since).Where(static since => since > LogIndex.Zero));
    }

    private sealed class Count : ICount
    {
        public int Value { get; set; }

        public string Text { get; set; } = "";
    }

    private sealed class LabelledCount : ICount
    {
        public int Value { get; set; }

        public string Text { get; set; } = "";

        public string Label { get; set; } = "";
    }

    [JsonSerializable(typeof(Count))]
    [JsonSerializable(typeof(LabelledCount))]
    private sealed partial class CounterJson : JsonSerializerContext;

    private sealed class TypedCounter<TState>(Build build, TState state)
        : TypedStateMachine<TState, int, string, int, int>(CounterJson.Default, state), ICounter
        where TState : class, ICount
    {
        private readonly Build _build = build;

        public override int CodeVersion => VersionOf(_build);

        public void Drift(int by) => State.Value += by;

        public void HiddenDrift() => State.Text += "b";

        protected override string Apply(int command, in AppliedEntry entry) => ResultOf(_build, State.Value += command);
    }

    private sealed class UntypedCounter(Build build) : SimpleStateMachine, ICounter
    {
        private int _count;

        public override int CodeVersion => VersionOf(build);

        public void Drift(int by) => _count += by;

        public void HiddenDrift() => throw new NotSupportedException("every result shows the whole state");

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) =>
            result.Write(Encoding.UTF8.GetBytes(ResultOf(build, ++_count)));

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(_count));

        protected override void Load(ReadOnlyMemory<byte> state) => _count = BitConverter.ToInt32(state.Span);
    }
}
