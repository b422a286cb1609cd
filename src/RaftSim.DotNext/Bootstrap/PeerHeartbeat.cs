using RaftSim.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// An out-of-band heartbeat, separate from DotNext's protocol, that a leader, or a server that misses one, sends to every
/// configured server. It is addressed by server identity, so it also reaches servers whose node is not running yet. On the wire
/// it is a <see cref="RaftMessageKind.Heartbeat"/> with repurposed fields; only this type knows the mapping.
/// </summary>
internal sealed record PeerHeartbeat
{
    /// <summary>The sender's term if it is the leader; otherwise 0.</summary>
    public Term LeaderTerm { get; init; }

    /// <summary>The term that the sender has won, until it commits an entry and becomes leader; otherwise 0.</summary>
    public Term ElectedTerm { get; init; }

    /// <summary>The entry with the sender's configuration, if it has one to send.</summary>
    public LogEntry? Configuration { get; init; }

    /// <summary>The member list of a leaderless sender. Sent only together with a configuration.</summary>
    public MemberAdvertisement? Members { get; init; }

    /// <summary>The send time on the sender's clock, which the response echoes.</summary>
    public MonoTime SentAt { get; init; }

    /// <summary>Decodes a heartbeat.</summary>
    public static PeerHeartbeat From(in RaftMessage message) => new()
    {
        LeaderTerm = message.Term,
        ElectedTerm = message.LogTerm,
        Configuration = message.Entries.Span is [{ Kind: EntryKind.Configuration } entry, ..] ? entry : null,
        Members = message.Entries.Span is [_, { } members]
            ? new(members.Payload, (long)message.Commit.Value, (long)members.Term.Value)
            : null,
        SentAt = new((long)message.Hint.Value),
    };

    /// <summary>Returns the response to a heartbeat, with the responder's term and the state of its disk.</summary>
    public static RaftMessage ResponseTo(in RaftMessage heartbeat, Term term, bool isDiskStalled = false) => new()
    {
        Kind = RaftMessageKind.HeartbeatReply,
        From = heartbeat.To,
        To = heartbeat.From,
        Disk = heartbeat.Disk,
        Term = heartbeat.Term,
        LogTerm = term,
        Reject = isDiskStalled,
        Hint = heartbeat.Hint,
    };

    /// <summary>Returns the send time that a response echoes.</summary>
    public static MonoTime SentAtOf(in RaftMessage response) => new((long)response.Hint.Value);

    /// <summary>Returns whether the responder's disk is stalled.</summary>
    public static bool IsDiskStalled(in RaftMessage response) => response.Reject;

    /// <summary>Returns the responder's term.</summary>
    public static long TermOf(in RaftMessage response) => (long)response.LogTerm.Value;

    /// <summary>
    /// Whether a server without a leader adopts a responder's term. DotNext refuses a pre-vote for a term below its own, and the
    /// candidate ignores the term of that refusal (unlike dissertation §9.6). If the candidate has the longer log, neither server
    /// could win. The term of an offline recovery comes only with its members (see <see cref="MemberAdvertisement"/>).
    /// </summary>
    public static bool ShouldAdoptTerm(long local, long responder) =>
        responder > local + 1 && !MemberAdvertisement.SpansRecovery(local, responder);

    /// <summary>Encodes the heartbeat for one recipient.</summary>
    public RaftMessage ToMessage(ServerId from, ServerId to) => new()
    {
        Kind = RaftMessageKind.Heartbeat,
        From = from,
        To = to,
        Term = LeaderTerm,
        LogTerm = ElectedTerm,
        Index = Configuration?.Index.Previous ?? default,
        Entries = (Configuration, Members) switch
        {
            ({ } entry, { } members) =>
                new[] { entry, new LogEntry(entry.Index.Next, new Term((ulong)members.LastTerm), EntryKind.Noop, members.List) },
            ({ } entry, null) => new[] { entry },
            _ => [],
        },
        Commit = new((ulong)(Members?.Version ?? 0)),
        Hint = new((ulong)SentAt.Nanos),
    };
}
