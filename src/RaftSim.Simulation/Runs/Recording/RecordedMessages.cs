using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Recording;

/// <summary>The outcome of a message. The page's scripts depend on the values.</summary>
internal enum MessageFate : byte
{
    Arrived = 0,
    Lost = 1,
    UnderWay = 2,
}

/// <summary>The fields of a message, or of a duplicate, that the page shows.</summary>
internal sealed class RecordedMessage
{
    public required long Time { get; init; }

    public required int From { get; init; }

    public required int To { get; init; }

    /// <summary>A <see cref="RaftMessageKind"/>, or a <see cref="ServerMessageKind"/> numbered after all Raft kinds.</summary>
    public required int Kind { get; init; }

    /// <summary>When it arrived or was lost.</summary>
    public long End { get; set; }

    public MessageFate Fate { get; set; }

    /// <summary>Why it was lost, or that it is a duplicate.</summary>
    public string Why { get; set; } = "";

    public Term Term { get; init; }

    public LogIndex Index { get; init; }

    public Term LogTerm { get; init; }

    public LogIndex Commit { get; init; }

    public LogIndex Hint { get; init; }

    public int Entries { get; init; }

    public bool Reject { get; init; }

    /// <summary>A summary of the body, for messages other than Raft's.</summary>
    public string Text { get; init; } = "";
}

/// <summary>All messages of a run, from when they are sent to when they arrive or are lost.</summary>
internal sealed class RecordedMessages(RunRecord record)
{
    private static readonly int _raftKinds = Enum.GetValues<RaftMessageKind>().Length;

    private RecordedMessage?[] _underWay = new RecordedMessage?[64];
    private RecordedMessage? _landing;
    private bool _isLanding;

    /// <summary>The messages, ordered by send time.</summary>
    public Tape<RecordedMessage> Tape { get; } = new(message => message.Time);

    /// <summary>Returns the index of a message's kind in the combined list of Raft and server message kinds.</summary>
    public static int KindOf(in Envelope envelope) => envelope.Message.Kind == ServerMessageKind.Raft
        ? (int)envelope.Message.Raft.Kind
        : _raftKinds + (int)envelope.Message.Kind - 1;

    /// <summary>Records that a message or a duplicate is in flight. It holds the slot until its delivery.</summary>
    public void Launched(int slot, int from, int to, in Envelope envelope)
    {
        if (slot >= _underWay.Length)
        {
            Array.Resize(ref _underWay, Math.Max(slot + 1, _underWay.Length * 2));
        }

        _underWay[slot] = Add(from, to, envelope, MessageFate.UnderWay);
    }

    /// <summary>
    /// Starts the delivery of a message, which may still be lost. Every outcome recorded until <see cref="Landed"/> applies to
    /// this message.
    /// </summary>
    public void Lands(int slot)
    {
        _isLanding = true;
        _landing = slot < _underWay.Length ? _underWay[slot] : null;
        if (_landing is not null)
        {
            _underWay[slot] = null;
            _landing.End = record.Now;
        }
    }

    /// <summary>Ends the delivery, and records whether the message was received.</summary>
    public void Landed(bool isHeard)
    {
        if (_landing is not null)
        {
            _landing.Fate = isHeard ? MessageFate.Arrived : MessageFate.Lost;
        }

        _isLanding = false;
        _landing = null;
    }

    /// <summary>Records the outcome of the message being delivered, or else of one that is lost on send.</summary>
    public void Befell(int from, int to, in Envelope envelope, string what)
    {
        RecordedMessage? befallen = _isLanding ? _landing : Add(from, to, envelope, MessageFate.Lost);
        befallen?.Why = what;
    }

    private RecordedMessage Add(int from, int to, in Envelope envelope, MessageFate fate)
    {
        ref readonly RaftMessage raft = ref envelope.Message.Raft;
        RecordedMessage message = new()
        {
            Time = record.Now,
            End = record.Now,
            From = from,
            To = to,
            Kind = KindOf(envelope),
            Fate = fate,
            Term = raft.Term,
            Index = raft.Index,
            LogTerm = raft.LogTerm,
            Commit = raft.Commit,
            Hint = raft.Hint,
            Entries = raft.Entries.Length,
            Reject = raft.Reject,
            Text = Gist(envelope.Message.Body),
        };
        Tape.Add(message);
        record.SpendMessage();
        return message;
    }

    private static string Gist(object? body) => body switch
    {
        ForwardedRequest forwarded => $"request of term {forwarded.Term} {Tracer.Gist(forwarded.Request)}",
        ForwardedReply reply => $"reply of term {reply.Term}: {RequestWords.Gist(reply.Reply)}",
        SnapshotRequest asked => $"chunk {asked.Chunk} of the snapshot to {asked.Last.Index}@{asked.Last.Term}",
        SnapshotChunk { Bytes.Length: 0 } => "that snapshot does not exist",
        SnapshotChunk chunk => $"chunk {chunk.Number} of {chunk.Chunks}, {chunk.Bytes.Length} bytes",
        Announcement announcement => announcement.WantsAnswer ? "requests a response" : "",
        StatsRequest stats => $"round {stats.Round}",
        StatsReply stats => $"round {stats.Round}",
        _ => "",
    };
}
