using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Recording;

/// <summary>The outcome of a message. The page's scripts depend on the values.</summary>
internal enum MessageOutcome : byte
{
    Arrived = 0,
    Lost = 1,
    InFlight = 2,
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

    public MessageOutcome Outcome { get; set; }

    /// <summary>Why it was lost, or that it is a duplicate.</summary>
    public string Reason { get; set; } = "";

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
internal sealed class RecordedMessages(RunRecord record) : IMessageRecorder
{
    private static readonly int _raftKinds = Enum.GetValues<RaftMessageKind>().Length;

    private RecordedMessage?[] _inFlight = new RecordedMessage?[64];
    private RecordedMessage? _delivering;
    private bool _isDelivering;

    /// <summary>The messages, ordered by send time.</summary>
    public TimeSeries<RecordedMessage> Items { get; } = new(message => message.Time);

    /// <summary>Returns the index of a message's kind in the combined list of Raft and server message kinds.</summary>
    public static int KindOf(in Envelope envelope) => envelope.Message.Kind == ServerMessageKind.Raft
        ? (int)envelope.Message.Raft.Kind
        : _raftKinds + (int)envelope.Message.Kind - 1;

    /// <inheritdoc/>
    public void RecordSend(int slot, int from, int to, in Envelope envelope)
    {
        if (slot >= _inFlight.Length)
        {
            Array.Resize(ref _inFlight, Math.Max(slot + 1, _inFlight.Length * 2));
        }

        _inFlight[slot] = Add(from, to, envelope, MessageOutcome.InFlight);
    }

    /// <inheritdoc/>
    public Action<bool> RecordStreamed(int from, int to, in Envelope envelope)
    {
        RecordedMessage? message = Add(from, to, envelope, MessageOutcome.InFlight);
        return isReceived =>
        {
            message?.End = record.Now;
            message?.Outcome = isReceived ? MessageOutcome.Arrived : MessageOutcome.Lost;
            message?.Reason = isReceived ? "" : "is lost: its connection has ended";
        };
    }

    /// <inheritdoc/>
    public void BeginDelivery(int slot)
    {
        _isDelivering = true;
        _delivering = slot < _inFlight.Length ? _inFlight[slot] : null;
        if (_delivering is not null)
        {
            _inFlight[slot] = null;
            _delivering.End = record.Now;
        }
    }

    /// <inheritdoc/>
    public void EndDelivery(bool isReceived)
    {
        if (_delivering is not null)
        {
            _delivering.Outcome = isReceived ? MessageOutcome.Arrived : MessageOutcome.Lost;
        }

        _isDelivering = false;
        _delivering = null;
    }

    /// <summary>Records the outcome of the message being delivered, or else of one that is lost on send.</summary>
    public void RecordOutcome(int from, int to, in Envelope envelope, string reason)
    {
        RecordedMessage? message = _isDelivering ? _delivering : Add(from, to, envelope, MessageOutcome.Lost);
        message?.Reason = reason;
    }

    private RecordedMessage Add(int from, int to, in Envelope envelope, MessageOutcome outcome)
    {
        ref readonly RaftMessage raft = ref envelope.Message.Raft;
        RecordedMessage message = new()
        {
            Time = record.Now,
            End = record.Now,
            From = from,
            To = to,
            Kind = KindOf(envelope),
            Outcome = outcome,
            Term = raft.Term,
            Index = raft.Index,
            LogTerm = raft.LogTerm,
            Commit = raft.Commit,
            Hint = raft.Hint,
            Entries = raft.Entries.Length,
            Reject = raft.Reject,
            Text = Summarize(envelope.Message.Body),
        };
        Items.Add(message);
        record.AddMessageSize();
        return message;
    }

    private static string Summarize(MessageBody? body) => body switch
    {
        ForwardedRequest forwarded => $"request of term {forwarded.Term} {Tracer.Summarize(forwarded.Request)}",
        ForwardedReply reply => $"reply of term {reply.Term}: {RequestSummary.Summarize(reply.Reply)}",
        SnapshotRequest request => $"chunk {request.Chunk} of the snapshot to {request.Last.Index}@{request.Last.Term}",
        SnapshotChunk { Bytes.Length: 0 } => "that snapshot does not exist",
        SnapshotChunk chunk => $"chunk {chunk.Number} of {chunk.Chunks}, {chunk.Bytes.Length} bytes",
        Announcement announcement => announcement.WantsAnswer ? "requests a response" : "",
        StatsRequest stats => $"round {stats.Round}",
        StatsReply stats => $"round {stats.Round}",
        null => "",
    };
}
