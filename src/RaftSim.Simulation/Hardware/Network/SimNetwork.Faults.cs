using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation;

// Network fault injection for single messages, links and connections.
public sealed partial class SimNetwork
{
    // The size of a message on the wire without its payload.
    private const int OverheadBytes = 100;

    // The maximum send backlog of a bandwidth-limited link. A real transport would not queue more, either.
    private static readonly Duration _backlogMax = Duration.Seconds(2);

    private OneShotCallback _partitionEffect;
    private OneShotCallback _slowEffect;
    private OneShotCallback _burstEffect;

    /// <summary>Called for every message that the network accepts, before any fault is applied.</summary>
    internal SentHandler? OnSent { get; init; }

    /// <summary>Called for every message that a server tries to send, before the network can reject it.</summary>
    internal SentHandler? OnSendAttempt { get; init; }

    /// <summary>Called when a server reports that its messages to an address reach the wrong server.</summary>
    internal Action<int, ServerAddress>? OnReroute { get; set; }

    /// <summary>Decides whether a fault that was drawn for a message is injected. Null: always.</summary>
    internal FaultFilterHandler? FaultFilter { get; init; }

    /// <summary>Called with the outcome of single messages; null for no callback.</summary>
    internal OutcomeHandler? OnOutcome { get; set; }

    /// <summary>Records when messages leave and when they arrive; null for no record.</summary>
    internal IMessageRecorder? Recorder { get; set; }

    /// <summary>
    /// Returns whether a server is up to receive messages. If it is not, a lost message does not count as a fault's effect.
    /// </summary>
    internal Func<int, bool> IsUp { get; init; } = _ => true;

    /// <summary>The latency multiplier for all messages.</summary>
    internal int Slowdown { get; private set; } = 1;

    /// <summary>The current burst loss rate per 1000 messages, in addition to the loss rate in <see cref="Options"/>.</summary>
    internal int BurstLossPerMille { get; private set; }

    /// <summary>How often the whole network was healed. Each heal ends all faults that were active.</summary>
    internal int HealCount { get; private set; }

    /// <summary>
    /// Adds <paramref name="count"/> cuts to one direction of a link; a negative count removes as many. The link works again
    /// when no cut is left. Here and below, <paramref name="onEffect"/> is called when the fault first has an effect.
    /// </summary>
    internal void Cut(int from, int to, int count, Action? onEffect = null)
    {
        Link link = LinkOf(from, to);
        // A cut that has already ended must not end again.
        link.Cuts = Math.Max(0, link.Cuts + count);
        if (count > 0)
        {
            link.CutEffect.Add(onEffect);
        }
        else
        {
            link.CutEffect.Remove(onEffect);
        }
    }

    /// <summary>Sets the latency multiplier of a link.</summary>
    internal void SetSlowdown(int from, int to, int factor, Action? onEffect = null) =>
        LinkOf(from, to).SetSlowdown(factor, onEffect);

    /// <summary>Sets the additional latency of a link.</summary>
    internal void Delay(int from, int to, Duration delay) => LinkOf(from, to).Delay = delay;

    /// <summary>Sets the burst loss rate per 1000 messages.</summary>
    internal void SetBurstLoss(int perMille, Action? onEffect = null)
    {
        BurstLossPerMille = perMille;
        _burstEffect.Set(onEffect);
    }

    /// <summary>Sets the latency multiplier for all messages.</summary>
    internal void SetSlowdown(int factor, Action? onEffect = null)
    {
        Slowdown = factor;
        _slowEffect.Set(onEffect);
        if (factor > 1)
        {
            return;
        }

        foreach (Link link in AllLinks)
        {
            link.Reconnect();
        }
    }

    /// <summary>Limits a link to a number of bytes per second; null removes the limit.</summary>
    internal void LimitBandwidth(int from, int to, int? bytesPerSecond, Action? onEffect = null) =>
        LinkOf(from, to).SetBandwidth(bytesPerSecond, onEffect);

    /// <summary>Stops or resumes the bulk lane of a link.</summary>
    internal void StallBulk(int from, int to, bool isStalled, Action? onEffect = null)
    {
        Link link = LinkOf(from, to);
        link.IsBulkStalled = isStalled;
        link.BulkEffect.Set(onEffect);
    }

    /// <summary>Resets the connection between two servers. In-flight messages in both directions are lost.</summary>
    internal void Reset(int one, int other, Action? onEffect = null)
    {
        LinkOf(one, other).Break(onEffect);
        LinkOf(other, one).Break(onEffect);
    }

    /// <summary>Resets the connection as soon as the first server sends a message to the other.</summary>
    internal void ResetOnNextSend(int from, int to, Action onEffect) => LinkOf(from, to).ArmedReset = onEffect;

    /// <summary>
    /// Returns whether a server may seem dead to others: a link from or to it is cut, or it is on the smaller side of a
    /// partition. With equal halves, this holds for both.
    /// </summary>
    internal bool IsPartitioned(int server)
    {
        int side = 0;
        for (int other = 0; other < _servers; other++)
        {
            if (_side[other] == _side[server])
            {
                side++;
            }

            if (_links[server]?[other]?.IsCut == true || _links[other]?[server]?.IsCut == true)
            {
                return true;
            }
        }

        return side < _servers && 2 * side <= _servers;
    }

    private byte[] Encode(in Envelope envelope)
    {
        _encoded.ResetWrittenCount();
        WireCodec.Encode(envelope, _encoded);
        return _encoded.WrittenSpan.ToArray();
    }

    private bool TryDrop(Link link, in Envelope envelope, Draw draw)
    {
        if (TryDropAtCut(link, envelope) || TryDropBulk(link, envelope) || TryDropInBurst(link, envelope, draw))
        {
            return true;
        }

        bool isDropped =
            InjectAndCount(draw.PerMille(MessageKey.IsDropped, Options.DropPerMille), FaultKind.Drop, link, envelope);
        if (isDropped)
        {
            OnOutcome?.Invoke(
                link.From, link.To, envelope, IsUp(link.To) ? "is dropped at random" : "is lost: the receiver is down");
        }

        return isDropped;
    }

    private bool TryDropBulk(Link link, in Envelope envelope) => link.IsBulkStalled && envelope.Lane == Lane.Bulk
        && RecordLoss(link, envelope, "the link blocks bulk traffic", ref link.BulkEffect);

    private bool TryDropInBurst(Link link, in Envelope envelope, Draw draw) =>
        draw.PerMille(MessageKey.IsInBurst, BurstLossPerMille)
        && RecordLoss(link, envelope, "a burst of packet loss", ref _burstEffect);

    private bool TryDropByRule(Link link, in Envelope envelope, out Duration extraDelay)
    {
        Verdict verdict = Rule?.Invoke(link.From, link.To, envelope) ?? Verdict.Keep;
        extraDelay = verdict.Late;
        _ruleDelayEnd = Math.Max(_ruleDelayEnd, _timeline.Now + extraDelay.Nanos);
        if (verdict.IsDropped)
        {
            OnOutcome?.Invoke(link.From, link.To, envelope, "is lost: a rule drops it");
        }

        return verdict.IsDropped;
    }

    // Drops a message that a partition or a cut link blocks, and returns whether it did. Called both on send and on arrival.
    private bool TryDropAtCut(Link link, in Envelope envelope)
    {
        bool isPartitioned = _side[link.From] != _side[link.To];
        if (isPartitioned && link.IsCut && IsUp(link.To))
        {
            link.CutEffect.Fire();
        }

        return isPartitioned
            ? RecordLoss(link, envelope, "the network is partitioned", ref _partitionEffect)
            : link.IsCut && RecordLoss(link, envelope, "the link is cut", ref link.CutEffect);
    }

    private bool TryDropDisconnected(Link link, in Message message)
    {
        if (message.Connection == link.Connection)
        {
            return false;
        }

        OneShotCallback none = default;
        ref OneShotCallback effects = ref message.Connection == link.BrokenConnection ? ref link.BrokenEffect : ref none;
        return RecordLoss(link, message.Envelope, "its connection has ended", ref effects);
    }

    private bool RecordLoss(Link link, in Envelope envelope, string reason, ref OneShotCallback effects)
    {
        if (IsUp(link.To))
        {
            effects.Fire();
        }

        OnOutcome?.Invoke(link.From, link.To, envelope, $"is lost: {reason}");
        return true;
    }

    // Counts a slowed message as a fault's effect, unless it had to wait for earlier messages anyway.
    private void RecordSlowdown(Link link, bool isLast)
    {
        if (!isLast || !IsUp(link.To))
        {
            return;
        }

        link.BandwidthEffect.Fire();
        if (link.Slowdown > Slowdown)
        {
            link.SlowEffect.Fire();
        }
        else if (Slowdown > link.Slowdown)
        {
            _slowEffect.Fire();
        }
    }

    private void RecordArrival(in Message message)
    {
        if (!IsUp(message.To))
        {
            OnOutcome?.Invoke(message.From, message.To, message.Envelope, "is lost: the receiver is down");
        }
        else if (message.DuplicateKind is { } duplicate)
        {
            _counts.Increment(duplicate);
            OnOutcome?.Invoke(
                message.From, message.To, message.Envelope,
                duplicate == FaultKind.LateCopy ? "is duplicated with a long delay" : "is duplicated");
        }
    }

    private void ResetIfArmed(Link link)
    {
        if (link.ArmedReset is { } onEffect)
        {
            link.ArmedReset = null;
            Reset(link.From, link.To, onEffect);
        }
    }

    // As in TCP, a receiver that finds a wrong checksum drops the connection, and with it all in-flight messages.
    private void Corrupt(int from, int to, in Envelope envelope, byte[]? bytes, Draw draw)
    {
        bytes ??= Encode(envelope);
        uint sent = Crc32C.Compute(bytes);
        byte[] arrived = [.. bytes];
        arrived[draw.Below(MessageKey.CorruptByte, arrived.Length)] ^= (byte)(1 << draw.Below(MessageKey.CorruptBit, 8));
        Invariant.Require(Crc32C.Compute(arrived) != sent, "a checksum must detect a flipped bit");
        Reset(from, to);
    }

    // Returns a message's departure time. On a bandwidth-limited link, it queues behind earlier messages.
    private long ReserveBandwidth(Link link, in Envelope envelope, byte[]? bytes)
    {
        if (link.BytesPerSecond is not int bytesPerSecond)
        {
            return _timeline.Now;
        }

        int size = bytes is null ? EstimateSize(envelope) : SizeWithoutStrings(envelope, bytes);
        return ReserveBandwidth(link, size, bytesPerSecond);
    }

    private long ReserveBandwidth(Link link, int size, int bytesPerSecond)
    {
        long transmitNanos = size * Duration.Seconds(1).Nanos / bytesPerSecond;
        link.FreeAt = Math.Max(link.FreeAt, _timeline.Now) + transmitNanos;
        return link.FreeAt;
    }

    // Rewording a human-readable string must not change a run.
    private int SizeWithoutStrings(in Envelope envelope, byte[] bytes)
    {
        ServerMessage message = TextRedactor.Of(envelope.Message);
        return ReferenceEquals(message, envelope.Message) ? bytes.Length : Encode(envelope with { Message = message }).Length;
    }

    private static int EstimateSize(in Envelope envelope)
    {
        int bytes = OverheadBytes;
        if (envelope.Message.Kind == ServerMessageKind.Raft)
        {
            foreach (ref readonly LogEntry entry in envelope.Message.Raft.Entries.Span)
            {
                bytes += entry.Payload.Length;
            }
        }

        return envelope.Message.Body is SnapshotChunk chunk ? bytes + chunk.Bytes.Length : bytes;
    }

    /// <summary>Handles a message that a server sends.</summary>
    internal delegate void SentHandler(int from, in Envelope envelope);

    /// <summary>Decides whether a fault affects a message, identified by its sequence number on the link.</summary>
    internal delegate bool FaultFilterHandler(FaultKind kind, int from, int to, ulong number, in Envelope envelope);

    /// <summary>Handles the outcome of a message, such as loss or duplication.</summary>
    internal delegate void OutcomeHandler(int from, int to, in Envelope envelope, string outcome);

    private sealed class Link(int from, int to, Draw draw)
    {
        public OneShotCallback CutEffect;
        public OneShotCallback BulkEffect;
        public OneShotCallback SlowEffect;
        public OneShotCallback BandwidthEffect;
        public OneShotCallback BrokenEffect;

        public int From { get; } = from;

        public int To { get; } = to;

        public Draw Draw { get; } = draw;

        public ulong Count { get; set; }

        public int InFlight { get; set; }

        public bool IsBlocked { get; set; }

        public int Cuts { get; set; }

        // Only the responses pass, on streams that were opened in the other direction.
        public bool IsRefused { get; set; }

        public bool IsCut => IsBlocked || Cuts > 0 || IsRefused;

        public int Slowdown { get; private set; } = 1;

        public Duration Delay { get; set; }

        public int? BytesPerSecond { get; private set; }

        public long FreeAt { get; set; }

        public bool IsBulkStalled { get; set; }

        // Messages that were sent on an earlier connection no longer arrive.
        public int Connection { get; private set; }

        // The last connection that a fault broke. Other connections end without a fault.
        public int BrokenConnection { get; private set; } = -1;

        // If set, the connection breaks with the next message.
        public Action? ArmedReset { get; set; }

        // If set, the stream that carries a later byte ends there.
        public int? BytesBeforeCut { get; set; }

        public long[] LastArrival { get; } = new long[3];

        public void SetBandwidth(int? bytesPerSecond, Action? onEffect)
        {
            BytesPerSecond = bytesPerSecond;
            BandwidthEffect.Set(onEffect);
            FreeAt = 0;
            Reconnect();
        }

        public void SetSlowdown(int factor, Action? onEffect)
        {
            Slowdown = factor;
            SlowEffect.Set(onEffect);
            if (factor == 1)
            {
                Reconnect();
            }
        }

        public void Break(Action? onEffect)
        {
            BrokenConnection = Connection++;
            BrokenEffect.Set(onEffect);
        }

        // Opens a new connection, as servers do when a link works again. New messages do not wait for slow old ones.
        public void Reconnect()
        {
            Connection++;
            Array.Clear(LastArrival);
        }

        public void Heal()
        {
            CutEffect = default;
            BulkEffect = default;
            SlowEffect = default;
            BandwidthEffect = default;
            ArmedReset = null;
            BytesBeforeCut = null;
            IsBlocked = false;
            IsRefused = false;
            IsBulkStalled = false;
            Cuts = 0;
            Slowdown = 1;
            Delay = Duration.Zero;
            BytesPerSecond = null;
            FreeAt = 0;
            Array.Clear(LastArrival);
        }
    }

    /// <summary>Returns the number of the server at an address; <see langword="null"/> if no server is there.</summary>
    internal int? Find(ServerAddress address) => _addresses.TryFind(address.Value ?? "", out int server) ? server : null;

    /// <summary>Redelivers a message; returns false if it cannot be delivered now.</summary>
    internal bool TryRedeliver(int from, int to, in Envelope envelope)
    {
        if (IsBlocked(from, to) || !IsUp(to) || !TryEncode(envelope, out byte[]? bytes))
        {
            return false;
        }

        Link link = LinkOf(from, to);
        Message duplicate = new(from, to, envelope, bytes, link.Connection, FaultKind.LateCopy);
        ScheduleDelivery(link, duplicate, _timeline.Now + Options.DelayMin.Nanos);
        return true;
    }
}
