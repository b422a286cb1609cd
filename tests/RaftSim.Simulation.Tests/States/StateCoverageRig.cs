using System.Text;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.States;
using RaftSim.Simulation.Tests.Checkers;

namespace RaftSim.Simulation.Tests.States;

/// <summary>A detector of states with three servers that report whatever a test needs.</summary>
internal sealed class StateCoverageRig
{
    private readonly StateCoverage _coverage;
    private readonly Forge[] _servers = [new(0), new(1), new(2)];

    public StateCoverageRig()
    {
        _coverage = new StateCoverage(3, () => Now);
        for (int i = 0; i < 3; i++)
        {
            Say(i, term: 1, configuration: Forge.Members([0, 1, 2]));
        }
    }

    /// <summary>The current time of the world.</summary>
    public Duration Now { get; set; } = Duration.Seconds(1);

    public static ServerId Id(int server) => new($"id{server}");

    public bool Has(SimState state) => _coverage.Reached.Contains(state);

    public void Say(
        int server,
        ulong? term = null,
        RaftRole? role = null,
        Configuration? configuration = null,
        ulong? durable = null,
        ulong? truncateFrom = null,
        LogEntry[]? append = null,
        ulong? commit = null,
        string? vote = null) => _coverage.Observe(
        _servers[server].Say(term, role, configuration, durable, truncateFrom, append, commit, vote));

    public void Say(in ServerObservation observation) => _coverage.Observe(observation);

    /// <summary>Returns the server's next report, which the test can change.</summary>
    public Forge Of(int server) => _servers[server];

    /// <summary>Appends the given number of entries of a term.</summary>
    public void Append(int server, ulong term, int count)
    {
        ulong last = _servers[server].Log.LastIndex.Value;
        Say(server, append: [.. Enumerable.Range(1, count).Select(i => Forge.Entry(last + (ulong)i, term))]);
    }

    public void Lead(int server, ulong term)
    {
        Say(server, term: term, role: RaftRole.Candidate, vote: Id(server).Value);
        Say(server, role: RaftRole.Leader);
    }

    public void Stop(int server) => _coverage.Stopped(server);

    public void Restart(int server)
    {
        _servers[server].Restart();
        Say(server, term: 1);
    }

    public void Receive(int server, RaftMessage message, DiskId disk = default) =>
        _coverage.Received(server, Wrap(ServerMessage.Of(message), disk));

    public void Send(int server, ServerMessage message) => _coverage.Sent(server, Wrap(message, default));

    public void Raise(int server, ServerEventKind kind, EventCode code) =>
        _coverage.Raised(server, new ServerEvent(kind, "") { Code = code });

    public void Apply(ulong index, string text) => _coverage.Applied(Forge.Applied(0, index, 1, text));

    public void Ask(int server, ServerRequest request) => _coverage.Requested(server, request);

    public void Answer(int server, ServerRequest request, ServerReply reply) =>
        _coverage.Replied(new ReplyObservation(server, request, reply));

    public void End() => _coverage.Ended(0, SharedStatus.Unknown.Value, new ReplicaLog());

    public static ProposeRequest Command(string text) => new(Encoding.UTF8.GetBytes($"1/{text}"));

    private static Envelope Wrap(in ServerMessage message, DiskId disk) => new()
    {
        From = Id(1),
        FromDisk = default,
        FromAddress = new ServerAddress("s1:1"),
        ToDisk = disk,
        ToAddress = new ServerAddress("s0:1"),
        Lane = Lane.Control,
        Message = message,
    };
}
