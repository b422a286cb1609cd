using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks when one server incarnation last heard from each process, by its own clock. Rules that permit something count every
/// message. Rules that require something count only the responses that the server cannot have ignored.
/// </summary>
internal sealed class Voices
{
    private readonly Lookup<DiskId, List<Voice>> _byDisk = new();
    private readonly List<Voice> _all = [];

    /// <summary>The last term that the server was seen to lead, and since when.</summary>
    public (Term Term, MonoTime Since) Leads { get; set; }

    public void Hear(in Envelope envelope, ServerNode node, MonoTime now)
    {
        Voice voice = Find(envelope);
        voice.HeardAt = now;
        RaftMessageKind? kind = envelope.Message.Kind == ServerMessageKind.Raft ? envelope.Message.Raft.Kind : null;
        if (kind is not (RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply) || !node.IsStarted
            || envelope.ToDisk != node.Disk || envelope.Cluster != node.Cluster)
        {
            return;
        }

        voice.Earlier = voice.Answer?.At < now ? voice.Answer : voice.Earlier;
        voice.Answer = new Answer(now, envelope.Message.Raft.Term, envelope.Message.Raft.AddedAt);
    }

    /// <summary>Returns whether any message from a process with an id has arrived since a time.</summary>
    public bool IsHeardSince(ServerId id, MonoTime since) => _all.Exists(voice => voice.Id == id && voice.HeardAt >= since);

    /// <summary>Returns whether a message from a process with an id has arrived from an address.</summary>
    public bool IsHeardAt(ServerId id, ServerAddress address) => _all.Exists(voice => voice.Id == id && voice.Address == address);

    /// <summary>
    /// Returns when a configured server last responded; <see langword="null"/> if it never did, or has used other addresses.
    /// Responses at the current instant do not count, because they may arrive after the decision being checked.
    /// </summary>
    public MonoTime? AnsweredAt(in ConfiguredServer server, MonoTime now) => LastAnswer(server, now)?.At;

    /// <summary>
    /// Returns whether another voter has responded to a leader in its term, and within an election timeout.
    /// </summary>
    public bool HasSuccessor(in RaftStatus leader, Duration timeout, MonoTime now)
    {
        foreach (ConfiguredServer server in leader.Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && server.Id != leader.Self && LastAnswer(server, now) is { } answer
                && (answer.Term, answer.AddedAt) == (leader.Term, server.AddedAt) && now - answer.At < timeout)
            {
                return true;
            }
        }

        return false;
    }

    private Answer? LastAnswer(in ConfiguredServer server, MonoTime now)
    {
        if (!_byDisk.TryFind(server.Disk, out List<Voice> voices) || voices is not [var voice] || voice.Address != server.Address)
        {
            return null;
        }

        return voice.Answer?.At < now ? voice.Answer : voice.Earlier;
    }

    private Voice Find(in Envelope envelope)
    {
        if (!_byDisk.TryFind(envelope.FromDisk, out List<Voice> voices))
        {
            _byDisk[envelope.FromDisk] = voices = [];
        }

        foreach (Voice known in voices)
        {
            if (known.Address == envelope.FromAddress && known.Id == envelope.From)
            {
                return known;
            }
        }

        Voice voice = new(envelope.From, envelope.FromAddress);
        voices.Add(voice);
        _all.Add(voice);
        return voice;
    }

    private readonly record struct Answer(MonoTime At, Term Term, LogIndex AddedAt);

    private sealed class Voice(ServerId id, ServerAddress address)
    {
        public ServerId Id => id;

        public ServerAddress Address => address;

        public MonoTime HeardAt { get; set; }

        public Answer? Answer { get; set; }

        /// <summary>The last response strictly earlier than <see cref="Answer"/>.</summary>
        public Answer? Earlier { get; set; }
    }
}
