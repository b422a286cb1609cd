using RaftSim.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// What a leader, or a server without one, tells every configured server beside DotNext's own protocol. It addresses a server by
/// its identity, and so also reaches one that runs no node yet. On the wire it is a <see cref="RaftMessageKind.Heartbeat"/>,
/// whose fields have other meanings than in the built-in engine; only this type knows which.
/// </summary>
internal sealed record PeerHeartbeat
{
    /// <summary>The protocol level from which a leader lets servers stay without a vote. Earlier releases send 0.</summary>
    public const ulong NonVoterLevel = 1;

    /// <summary>The term in which the sender leads; 0 if it does not.</summary>
    public Term LeaderTerm { get; init; }

    /// <summary>The term whose election the sender has won, until it has committed an entry and leads; otherwise 0.</summary>
    public Term ElectedTerm { get; init; }

    /// <summary>The entry with the sender's configuration. Leaders of the first release send none.</summary>
    public LogEntry? Configuration { get; init; }

    /// <summary>From a server without a leader: its members. They are sent only with a configuration.</summary>
    public MemberAdvertisement? Members { get; init; }

    /// <summary>The sender's protocol level.</summary>
    public ulong Level { get; init; }

    /// <summary>The time on the sender's clock, which the response returns.</summary>
    public MonoTime SentAt { get; init; }

    /// <summary>Reads a heartbeat.</summary>
    public static PeerHeartbeat From(in RaftMessage message) => new()
    {
        LeaderTerm = message.Term,
        ElectedTerm = message.LogTerm,
        Configuration = message.Entries.Span is [{ Kind: EntryKind.Configuration } entry, ..] ? entry : null,
        Members = message.Entries.Span is [_, { } members]
            ? new(members.Payload, (long)message.Commit.Value, (long)members.Term.Value)
            : null,
        Level = message.Round,
        SentAt = new((long)message.Hint.Value),
    };

    /// <summary>Returns the response to a heartbeat.</summary>
    public static RaftMessage ResponseTo(in RaftMessage heartbeat, ulong level) => new()
    {
        Kind = RaftMessageKind.HeartbeatReply,
        From = heartbeat.To,
        To = heartbeat.From,
        Disk = heartbeat.Disk,
        Term = heartbeat.Term,
        Round = level,
        Hint = heartbeat.Hint,
    };

    /// <summary>Reads a response: its sender's level, and when the heartbeat was sent, which earlier releases omit.</summary>
    public static (ulong Level, MonoTime? SentAt) ReadResponse(in RaftMessage response) =>
        (response.Round, response.Hint == LogIndex.Zero ? null : new MonoTime((long)response.Hint.Value));

    /// <summary>Returns the message for one server.</summary>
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
                new[] { entry, new(entry.Index.Next, new((ulong)members.LastTerm), EntryKind.Noop, members.List) },
            ({ } entry, null) => new[] { entry },
            _ => [],
        },
        Commit = new((ulong)(Members?.Version ?? 0)),
        Round = Level,
        Hint = new((ulong)SentAt.Nanos),
    };
}
