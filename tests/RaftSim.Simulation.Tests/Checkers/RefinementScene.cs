using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Server 0 of three voters, with the messages that it receives and sends, the states that it reports, and the checker
/// that observes it.
/// </summary>
internal sealed class RefinementScene
{
    private readonly Forge _server = new(0);

    public Refinement Checker { get; } = new();

    /// <summary>
    /// Creates a follower in term 3. Its log has entries of the given terms, of which the given number is committed.
    /// </summary>
    public static RefinementScene Follower(ulong commit, params ulong[] terms)
    {
        RefinementScene scene = new();
        scene.Say(
            term: 3,
            configuration: Members([0, 1, 2]),
            append: [.. terms.Select((term, i) => Entry((ulong)i + 1, term))],
            commit: commit);
        return scene;
    }

    /// <summary>Creates a candidate in term 4 to which server 1 has promised its vote.</summary>
    public static RefinementScene Candidate(params ulong[] terms)
    {
        RefinementScene scene = Follower(0, terms);
        scene.Say(role: RaftRole.PreCandidate);
        scene.Hear(RaftMessageKind.PreVoteReply, 4);
        scene.Say(term: 4, role: RaftRole.Candidate, vote: "id0");
        return scene;
    }

    /// <summary>Creates the leader of term 4, with its first entry after those of the given terms.</summary>
    public static RefinementScene Leader(params ulong[] terms)
    {
        RefinementScene scene = Candidate(terms);
        scene.Say(role: RaftRole.Leader, append: [First((ulong)terms.Length + 1, 4)]);
        return scene;
    }

    /// <summary>Creates the first entry of a term.</summary>
    public static LogEntry First(ulong index, ulong term) => new(new LogIndex(index), new Term(term), EntryKind.Noop, default);

    public void Say(
        ulong? term = null,
        RaftRole? role = null,
        Configuration? configuration = null,
        ulong? durable = null,
        ulong? truncateFrom = null,
        LogEntry[]? append = null,
        ulong? commit = null,
        string? vote = null,
        string? leader = null,
        LogPosition snapshot = default)
    {
        ServerObservation seen = _server.Say(term, role, configuration, durable, truncateFrom, append, commit, vote);
        Checker.Observe(WithStatus(
            seen, seen.Now with { Leader = leader is null ? default : new ServerId(leader), Snapshot = snapshot }));
    }

    public void Restart()
    {
        Checker.Stopped(0);
        _server.Restart();
    }

    /// <summary>Lets the server receive a message from server 1 or another one.</summary>
    public void Hear(
        RaftMessageKind kind, ulong term, int from = 1, ulong index = 0, ulong logTerm = 0, ulong commit = 0,
        LogEntry[]? entries = null) => Checker.Received(0, Envelope(from, 0, Message(
            kind, term, from, 0, index, logTerm, commit, entries)));

    /// <summary>Lets the server receive a message that is meant for its earlier installation.</summary>
    public void HearForAnotherDisk(RaftMessageKind kind, ulong term) => Checker.Received(
        0, Envelope(1, 0, Message(kind, term, 1, 0, 0, 0, 0, null)) with { ToDisk = new DiskId(1, 77) });

    /// <summary>Lets the server send a message to server 1 or another one.</summary>
    public void Send(
        RaftMessageKind kind, ulong term, int to = 1, ulong index = 0, ulong logTerm = 0, ulong commit = 0,
        LogEntry[]? entries = null, bool isTransfer = false) => Checker.Sent(0, Envelope(0, to, Message(
            kind, term, 0, to, index, logTerm, commit, entries) with { IsTransfer = isTransfer }));

    /// <summary>Expects an action to cause a violation with the given words.</summary>
    public void Rejects(string expected, Action action) =>
        Assert.Contains(expected, Caught(Checker, action), StringComparison.Ordinal);

    private static RaftMessage Message(
        RaftMessageKind kind, ulong term, int from, int to, ulong index, ulong logTerm, ulong commit, LogEntry[]? entries) =>
        new()
        {
            Kind = kind,
            From = new ServerId($"id{from}"),
            To = new ServerId($"id{to}"),
            Term = new Term(term),
            Index = new LogIndex(index),
            LogTerm = new Term(logTerm),
            Commit = new LogIndex(commit),
            Entries = entries,
        };

    private static Envelope Envelope(int from, int to, in RaftMessage message) =>
        Carry(message, new DiskId(1, (ulong)from), new DiskId(1, (ulong)to));
}
