using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Servers that start with any settings and may form several clusters. It checks what operators
/// see: each refusal must be expected, and be reported once.
/// </summary>
internal sealed class DiscoveryCluster : ScriptedCluster
{
    /// <summary>The number of servers.</summary>
    public const int Size = 5;

    /// <summary>Enough for a few messages and syncs, and far too short for a retry.</summary>
    public static readonly Duration Soon = Duration.Milliseconds(150);

    // Several times as many as a server needs that asks all others at every interval.
    private const int AnnouncementsPerSecondMax = 60;

    private readonly ServerOptions[] _usual;
    private readonly List<ReasonCode> _expected = [];
    private readonly PerServer<(long Second, int Count)> _announced = new(_ => default);

    /// <summary>Creates a world whose servers are down and have empty disks.</summary>
    public DiscoveryCluster(ulong seed)
        : base(new Prng(seed), Soon)
    {
        Create(Size, new SimOptions
        {
            EncodesMessages = Random.Chance(1, 2),
            StateMachine = static () => new NoStateMachine(),
            UpgradedStateMachine = static () => new NotesMachine(),
            FatalCommand = NotesMachine.Fatal,
        }, mayFormSeveralClusters: true);
        foreach (SimServer server in World.Servers)
        {
            World.Wipe(server.Number);
            server.Code.IsNewInstalled = true;
        }

        World.Network.OnReroute = (server, address) => Rerouted.Add((server, address));
        _usual = [.. Enumerable.Range(0, Size).Select(server => World.At(server).Options)];
    }

    /// <summary>The addresses for which servers have asked their transports to try another DNS record.</summary>
    public List<(int Server, ServerAddress Address)> Rerouted { get; } = [];

    public Duration Interval => _usual[0].AnnounceInterval;

    public Duration FailureTimeout => _usual[0].FailureTimeout;

    /// <inheritdoc/>
    public override void Raised(int server, in ServerEvent raised)
    {
        List<ServerEvent> earlier = EventsOf(server);
        if (raised.Kind == ServerEventKind.Refused && (!_expected.Contains(raised.Code.Reason) || earlier.Contains(raised)))
        {
            throw new ViolationException(Name, $"server {server} reports a refusal again, or without a cause: {raised.Text}");
        }

        earlier.Add(raised);
    }

    /// <inheritdoc/>
    public override void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind != ServerMessageKind.Announcement)
        {
            return;
        }

        long second = World.Now.Nanos / Duration.Seconds(1).Nanos;
        _announced[server] = (second, _announced[server].Second == second ? _announced[server].Count + 1 : 1);
        if (_announced[server].Count > AnnouncementsPerSecondMax)
        {
            throw new ViolationException(Name, $"server {server} floods the others with announcements");
        }
    }

    /// <summary>Starts a server, or starts it again, with a list of servers and any other settings.</summary>
    public void Start(int server, IEnumerable<int> listed, Func<ServerOptions, ServerOptions>? change = null)
    {
        World.Kill(server);
        ServerOptions options = _usual[server] with
        {
            Address = World.AddressOf(server),
            Peers = [.. listed.Select(peer => new ListedPeer($"s{peer}", World.AddressOf(peer)))],
        };
        World.At(server).Options = change?.Invoke(options) ?? options;
        World.Restart(server);
        Await(() => World.At(server).IsObserved, Soon, $"server {server} does not start");
    }

    /// <summary>Gives a server that is down a copy of the data directory of another one.</summary>
    public void CopyDirectory(int from, int to) => World.At(to).Disk.CloneFrom(World.At(from).Disk, Random);

    /// <summary>Changes the settings of autopilot, through server 0.</summary>
    public void Configure(AutopilotConfig config) => Ask<SetAutopilotConfigReply>(0, new SetAutopilotConfigRequest(config, null));

    /// <summary>Moves leadership, and waits until the servers have announced themselves to the new leader.</summary>
    public void Transfer(int from, int to)
    {
        Ask<TransferLeadershipReply>(from, new TransferLeadershipRequest(World.Status(to).Self.Value, null));
        World.RunFor(Interval + Soon);
    }

    /// <summary>Replaces all announcements from now on. The function also gets the sender and the receiver.</summary>
    public void AlterAnnouncements(Func<int, ServerAddress, Announcement, Announcement> change) =>
        World.Network.Rewrite = (from, sent) => sent.Message.Body is Announcement said
            ? sent with { Message = ServerMessage.Of(change(from, sent.ToAddress, said)) }
            : sent;

    /// <summary>Replaces the stats of a server from now on.</summary>
    public void AlterStats(int server, Func<StatsReply, StatsReply> change) => World.Network.Rewrite = (from, sent) =>
        from == server && sent.Message.Body is StatsReply reply ? sent with { Message = ServerMessage.Of(change(reply)) } : sent;

    /// <summary>Lets a random time pass, so that the timers of the servers are in any phase.</summary>
    public void Idle() => World.RunFor(new Duration((long)Random.Below((ulong)Interval.Nanos)));

    /// <summary>Returns one of some servers.</summary>
    public int AnyOf(int[] servers) => servers[Random.Below((ulong)servers.Length)];

    /// <summary>Allows refusals for a reason from now on.</summary>
    public void Expect(ReasonCode reason) => _expected.Add(reason);

    /// <summary>Returns whether a server has raised an event since its last start.</summary>
    public bool HasReported(int server, EventAction action, EventPhase phase, ReasonCode reason = ReasonCode.None) =>
        HasReported(server, new(action, phase, reason), "");

    /// <summary>Returns whether a server has raised an event with some words since its last start.</summary>
    public bool HasReported(int server, EventCode code, string words) => CountReports(server, code, words) > 0;

    /// <summary>Returns how many events with a code and some words a server has raised since its last start.</summary>
    public int CountReports(int server, EventCode code, string words = "")
    {
        int count = 0;
        foreach (ServerEvent one in EventsOf(server))
        {
            count += one.Code == code && one.Text.Contains(words, StringComparison.Ordinal) ? 1 : 0;
        }

        return count;
    }

    /// <summary>Returns how many events of a kind a server has raised since its last start.</summary>
    public int CountEvents(int server, ServerEventKind kind) => TextsOf(server, kind).Count();

    /// <summary>Returns the texts of those events.</summary>
    public IEnumerable<string> TextsOf(int server, ServerEventKind kind) =>
        EventsOf(server).Where(one => one.Kind == kind).Select(static one => one.Text);

    /// <summary>Requires that a server raises an event with some words in time, or has done so.</summary>
    public void AwaitReport(int server, EventCode code, string words, Duration within) =>
        Await(() => HasReported(server, code, words), within, $"server {server} does not report \"{words}\" as {code}");

    /// <summary>Requires that a server reports a refusal in time, or has done so.</summary>
    public void AwaitRefusal(int server, EventAction action, ReasonCode reason, Duration within) => Await(
        () => HasReported(server, action, EventPhase.Refused, reason), within, $"server {server} does not report {reason}");

    /// <summary>Returns whether a server follows a leader, or is one, and is in that one's configuration with its disk.</summary>
    public bool IsMember(int server, int leader) => World.At(leader).Status.Role == RaftRole.Leader
        && World.At(server).Status.Leader == World.At(leader).Status.Self && IsConfigured(server, leader);

    /// <summary>Returns whether the configuration of a server has another one, with its disk.</summary>
    public bool IsConfigured(int server, int by) =>
        World.At(by).Status.Configuration.TryFind(World.At(server).Status.Self, out ConfiguredServer member)
        && member.Disk == World.DiskOf(server);

    /// <summary>Returns whether the configuration of a server has another one at its present address.</summary>
    public bool IsInPlace(int server, int by) =>
        World.At(by).Status.Configuration.TryFind(World.At(server).Status.Self, out ConfiguredServer member)
        && member.Address == World.AddressOf(server);

    /// <summary>Returns whether a server has no log.</summary>
    public bool IsEmpty(int server) => World.At(server).Status.LastIndex == LogIndex.Zero;

    /// <summary>Returns the reply to a request, which must come in time.</summary>
    public ServerReply ReplyTo(SimRequest request, Duration within) => ReplyTo<ServerReply>(request, within);

    /// <summary>Returns the explanation of a leader's autopilot.</summary>
    public AutopilotExplanation Explain(int leader) =>
        Ask<AutopilotExplanationReply>(leader, new GetAutopilotExplanationRequest()).Explanation;

    /// <summary>Requires that a reply is an error with some words.</summary>
    public static void RequireError(ServerReply? reply, string words) => Assert.True(
        reply is ErrorReply error && error.Text.Contains(words, StringComparison.Ordinal),
        $"the answer is {reply?.ToString() ?? "missing"}, not an error with \"{words}\"");
}
