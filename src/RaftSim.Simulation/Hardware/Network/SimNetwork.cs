using System.Buffers;
using System.Runtime.CompilerServices;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation;

/// <summary>
/// The simulated network of a world, with one transport per server. It drops, delays, duplicates and reorders messages
/// according to its settings, and it can be partitioned. The outcome of the n-th message on a link depends only on
/// the seed, the link and n. Without reordering, each lane (traffic class) of a link is FIFO.
/// </summary>
public sealed partial class SimNetwork
{
    // As much as a real transport would queue for a peer that does not read.
    private const int InFlightMax = 10_000;

    private readonly Timeline _timeline;
    private readonly Draw _draw;
    private readonly FaultCounts _counts;
    private readonly int _servers;
    private SimTransport[] _transports;
    private Link?[]?[] _links;
    private int[] _side;
    private readonly Lookup<string, int> _addresses = new(StringComparer.Ordinal);
    private readonly SlotPool<Message> _messages = new();
    private readonly WireDecoder _decoder = new();
    private readonly ArrayBufferWriter<byte> _encoded = new();
    private long _ruleDelayEnd;

    internal SimNetwork(Timeline timeline, ulong seed, IReadOnlyList<ServerAddress> addresses, FaultCounts counts)
    {
        _timeline = timeline;
        _draw = Draw.Of(seed, RandomStream.Network);
        _counts = counts;
        _servers = addresses.Count;
        _transports = new SimTransport[addresses.Count];
        _links = new Link?[addresses.Count][];
        _side = new int[addresses.Count];
        for (int i = 0; i < addresses.Count; i++)
        {
            _transports[i] = new SimTransport(this, i);
            _addresses.Add(addresses[i].Value, i);
        }
    }

    /// <summary>How the network treats messages from now on.</summary>
    internal LinkOptions Options { get; set => field = Change(field, value, $"Options is set to {value}"); } = LinkOptions.Calm;

    /// <summary>
    /// Whether messages travel as bytes: encoded when they are sent, and decoded when they arrive. Default: no.
    /// </summary>
    internal bool EncodesMessages { get; set; }

    /// <summary>Called when a server sends its stats, with the server's number.</summary>
    internal Action<int>? OnStatsSent { get; init; }

    /// <summary>
    /// Decides what happens to each message that is not lost anyway, given the numbers of the sender and the receiver. The
    /// result must depend only on the arguments and on earlier calls, or the run cannot be reproduced.
    /// <see cref="SimWorld.Settle"/> removes the rule. While there is a rule, liveness under faults is not checked. A
    /// follower whose stats alone are dropped stays healthy, because its last stats count, until they fall behind the leader's
    /// term or log. Default: none.
    /// </summary>
    public Func<int, int, Envelope, Verdict>? Rule
    {
        get;
        set => field = Change(field, value, value is null ? "Rule is removed" : "Rule is set");
    }

    /// <summary>Called with a description when <see cref="Options"/> or <see cref="Rule"/> changes.</summary>
    internal Action<string>? OnSettingChanged { get; init; }

    /// <summary>Whether there is a rule, or a message that one has delayed still holds up its lane.</summary>
    internal bool IsRuleInEffect => Rule is not null || _timeline.Now < _ruleDelayEnd;

    /// <summary>Replaces what a server sends, as if it ran another release or had another state.</summary>
    internal Func<int, Envelope, Envelope>? Rewrite { get; set; }

    /// <summary>Whether transports report that a host name has another DNS record to try. Otherwise each name has one.</summary>
    internal bool HasMoreDnsRecords { get; set; }

    /// <summary>The number of messages that were sent.</summary>
    internal long Sent { get; private set; }

    /// <summary>The number of messages that arrived, excluding injected duplicates.</summary>
    internal long Delivered { get; private set; }

    /// <summary>The number of duplicates that arrived.</summary>
    internal long CopiesDelivered { get; private set; }

    /// <summary>Returns the transport of a server.</summary>
    internal ITransport Transport(int server) => _transports[server];

    /// <summary>Partitions the network: the given servers on one side, all others on the other.</summary>
    internal void Partition(params ReadOnlySpan<int> side) => Split(side, null);

    /// <summary>Partitions the network; <paramref name="onEffect"/> is called when the partition first drops a message.</summary>
    internal void Split(ReadOnlySpan<int> side, Action? onEffect)
    {
        foreach (int server in side)
        {
            Simulation.Rule.RequireServer(server, _transports.Length, nameof(side));
        }

        Join();
        _partitionEffect.Set(onEffect);
        foreach (int server in side)
        {
            _side[server] = 1;
        }

        AssignCloneSides();
    }

    private Link RequireLink(int from, int to)
    {
        Simulation.Rule.RequireServer(from, _transports.Length, nameof(from));
        Simulation.Rule.RequireServer(to, _transports.Length, nameof(to));
        return LinkOf(from, to);
    }

    /// <summary>Stops all messages from <paramref name="from"/> to <paramref name="to"/>.</summary>
    internal void Block(int from, int to) => Block(from, to, null);

    /// <summary>Blocks a link; <paramref name="onEffect"/> is called when the block first stops a message.</summary>
    internal void Block(int from, int to, Action? onEffect)
    {
        Link link = RequireLink(from, to);
        link.IsBlocked = true;
        link.CutEffect.Add(onEffect);
    }

    /// <summary>Isolates one server from all others. This replaces any earlier partition or isolation.</summary>
    internal void Isolate(int server) => Split([server], null);

    /// <summary>Heals the partition made by <see cref="Partition"/> or <see cref="Isolate"/>.</summary>
    internal void Join()
    {
        Array.Clear(_side);
        _partitionEffect.Set(null);
    }

    /// <summary>Unblocks one direction of one link.</summary>
    internal void Unblock(int from, int to) => RequireLink(from, to).IsBlocked = false;

    /// <summary>Heals all partitions, blocked links and slowdowns. <see cref="Options"/> stay as they are.</summary>
    internal void Heal()
    {
        HealCount++;
        _ruleDelayEnd = 0;
        Join();
        Slowdown = 1;
        _slowEffect.Set(null);
        SetBurstLoss(0);
        foreach (Link link in AllLinks)
        {
            link.Heal();
        }
    }

    /// <summary>Returns whether messages from <paramref name="from"/> to <paramref name="to"/> are lost.</summary>
    internal bool IsBlocked(int from, int to) => _side[from] != _side[to] || FindLink(from, to)?.IsCut == true;

    /// <summary>Whether there is a fault that <see cref="Heal"/> ends.</summary>
    internal bool IsImpaired => Slowdown > 1 || BurstLossPerMille > 0 || _side.Any(side => side != _side[0])
        || AllLinks.Any(link =>
            link.IsCut || link.IsBulkStalled || link.BytesPerSecond is not null || IsSlow(link.From, link.To));

    /// <summary>Returns whether messages between these servers take longer than usual.</summary>
    internal bool IsSlow(int from, int to) => Slowdown > 1 || FindLink(from, to) is { Slowdown: > 1 } or { Delay.Nanos: > 0 };

    /// <summary>Dequeues a message that is due; returns false if it is lost on arrival.</summary>
    internal bool TryReceive(int slot, out int from, out Envelope envelope)
    {
        Recorder?.BeginDelivery(slot);
        ref readonly Message message = ref _messages.At(slot);
        from = message.From;
        bool arrives = TryDeliver(message, out envelope);
        Recorder?.EndDelivery(arrives && IsUp(message.To));
        _messages.Free(slot);
        return arrives;
    }

    private T Change<T>(T current, T value, string description)
    {
        if (!Equals(current, value))
        {
            OnSettingChanged?.Invoke($"Network.{description}");
        }

        return value;
    }

    private bool TryDeliver(in Message message, out Envelope envelope)
    {
        Link link = LinkOf(message.From, message.To);
        link.InFlight--;
        if (TryDropAtCut(link, message.Envelope) || TryDropDisconnected(link, message))
        {
            envelope = default;
            return false;
        }

        if (message.Bytes is null)
        {
            envelope = message.Envelope;
        }
        else if (!_decoder.TryDecode(message.Bytes, out envelope, out string error))
        {
            throw new InvariantException($"a message cannot be decoded: {error}");
        }

        if (message.DuplicateKind is null)
        {
            Delivered++;
        }
        else
        {
            CopiesDelivered++;
        }

        RecordArrival(message);
        return true;
    }

    private bool Send(int from, in Envelope envelope)
    {
        OnSendAttempt?.Invoke(from, envelope);
        if (!TryRoute(from, envelope, out int to, out bool isVacated))
        {
            return false;
        }

        if (envelope.Message.Kind == ServerMessageKind.StatsReply)
        {
            OnStatsSent?.Invoke(from);
        }

        Link link = LinkOf(from, to);
        if (link.InFlight >= InFlightMax || link.FreeAt > _timeline.Now + _backlogMax.Nanos)
        {
            OnOutcome?.Invoke(from, to, envelope, "is refused: too many messages are in flight");
            return false;
        }

        Sent++;
        OnSent?.Invoke(from, envelope);
        Draw draw = link.Draw.At(++link.Count);
        LinkOptions options = Options;
        if (isVacated || TryDrop(link, envelope, draw) || TryDropByRule(link, envelope, out Duration extraDelay))
        {
            // Real transports sometimes notice immediately that a peer cannot be reached, and report it.
            return !draw.PerMille(MessageKey.IsLossReported, 100);
        }

        if (!TryEncode(envelope, out byte[]? bytes))
        {
            return false;
        }

        if (InjectAndCount(draw.PerMille(MessageKey.IsCorrupt, options.CorruptPerMille), FaultKind.CorruptFrame, link, envelope))
        {
            Corrupt(from, to, envelope, bytes, draw);
            OnOutcome?.Invoke(from, to, envelope, "arrives corrupt: the connection ends");
            return true;
        }

        long now = ReserveBandwidth(link, envelope, bytes);
        int slowdown = Math.Max(link.Slowdown, Slowdown);
        Duration latency = options.DelayMin + draw.Around(MessageKey.Delay, options.DelayMean);
        Duration delay = (latency * slowdown) + extraDelay + link.Delay;
        if (InjectAndCount(draw.PerMille(MessageKey.IsSlow, options.SlowPerMille), FaultKind.Delay, link, envelope))
        {
            delay += draw.Around(MessageKey.SlowDelay, options.SlowMean);
        }

        long arrival = now + delay.Nanos;
        ref long last = ref link.LastArrival[(int)envelope.Lane];
        RecordSlowdown(link, arrival > last);
        if (!TryInject(draw.PerMille(MessageKey.IsReordered, options.ReorderPerMille), FaultKind.Reorder, link, envelope))
        {
            arrival = Math.Max(arrival, last);
            last = arrival;
        }
        else if (arrival < last)
        {
            _counts.Increment(FaultKind.Reorder);
        }

        Message message = new(from, to, envelope, bytes, link.Connection);
        ScheduleDelivery(link, message, arrival);
        ScheduleDuplicates(link, message, arrival, draw);
        ResetIfArmed(link);
        return true;
    }

    // Encodes a message if necessary. A message that cannot be encoded is certainly not sent, and the transport reports
    // this.
    private bool TryEncode(in Envelope envelope, out byte[]? bytes)
    {
        bytes = null;
        if (!EncodesMessages)
        {
            return true;
        }

        try
        {
            bytes = Encode(envelope);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private void ScheduleDelivery(Link link, in Message message, long arrival)
    {
        link.InFlight++;
        int slot = _messages.Put(message);
        Recorder?.RecordSend(slot, message.From, message.To, message.Envelope);
        _timeline.Schedule(arrival, SimEventKind.Deliver, message.To, 0, slot);
    }

    private void ScheduleDuplicates(Link link, in Message message, long arrival, Draw draw)
    {
        bool isDuplicated = draw.PerMille(MessageKey.IsDuplicated, Options.DuplicatePerMille);
        if (TryInject(isDuplicated, FaultKind.Duplicate, link, message.Envelope))
        {
            Duration later = draw.Around(MessageKey.DuplicateDelay, Options.SlowMean);
            ScheduleDelivery(link, message with { DuplicateKind = FaultKind.Duplicate }, arrival + later.Nanos);
        }

        bool hasLateCopy = draw.PerMille(MessageKey.HasLateCopy, Options.LateCopyPerMille);
        if (TryInject(hasLateCopy, FaultKind.LateCopy, link, message.Envelope))
        {
            Duration later = draw.Around(MessageKey.LateCopyDelay, Options.LateMean);
            ScheduleDelivery(link, message with { DuplicateKind = FaultKind.LateCopy }, arrival + later.Nanos);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool InjectAndCount(bool isDrawn, FaultKind kind, Link link, in Envelope envelope)
    {
        bool fires = TryInject(isDrawn, kind, link, envelope);
        if (fires && IsUp(link.To))
        {
            _counts.Increment(kind);
        }

        return fires;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryInject(bool isDrawn, FaultKind kind, Link link, in Envelope envelope) =>
        isDrawn && FaultFilter?.Invoke(kind, link.From, link.To, link.Count, envelope) != false;

    // All links that were ever used.
    private IEnumerable<Link> AllLinks => _links.SelectMany(row => row ?? []).OfType<Link>();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Link LinkOf(int from, int to) => FindLink(from, to) ?? NewLink(from, to);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Link? FindLink(int from, int to) => _links[from] is { } row && to < row.Length ? row[to] : null;

    private Link NewLink(int from, int to)
    {
        Link link = new(from, to, _draw.At(from).At(to));
        RowOf(from)[to] = link;
        return link;
    }

    private readonly struct Message(
        int from, int to, in Envelope envelope, byte[]? bytes, int connection, FaultKind? clone = null)
    {
        // A field, because a property would copy the envelope at each use.
        public readonly Envelope Envelope = envelope;

        public int From { get; } = from;

        public int To { get; } = to;

        public byte[]? Bytes { get; } = bytes;

        public int Connection { get; } = connection;

        public FaultKind? DuplicateKind { get; init; } = clone;
    }

    private sealed class SimTransport(SimNetwork network, int server) : ITransport
    {
        public bool TrySend(in Envelope envelope) =>
            network.Rewrite is { } rewrite ? network.Send(server, rewrite(server, envelope)) : network.Send(server, envelope);

        public bool Reroute(ServerAddress address)
        {
            network.OnReroute?.Invoke(server, address);
            return network.HasMoreDnsRecords;
        }
    }

    // Vacated addresses, with the last server at each.
    private readonly Lookup<string, int> _vacated = new(StringComparer.Ordinal);

    /// <summary>
    /// Moves a server to another address. In-flight messages to the server are lost; those that it has sent still arrive.
    /// Another server may have its old address already, or move there later.
    /// </summary>
    internal void Move(int server, ServerAddress from, ServerAddress to)
    {
        if (_addresses.TryFind(from.Value, out int occupant) && occupant == server)
        {
            _addresses.Remove(from.Value);
            _vacated[from.Value] = server;
        }

        _addresses[to.Value] = server;
        foreach (Link link in AllLinks)
        {
            if (link.To == server)
            {
                link.Reconnect();
            }
        }
    }

    // Returns false if no server ever had the address.
    private bool TryRoute(int from, in Envelope envelope, out int to, out bool isVacated)
    {
        string address = envelope.ToAddress.Value ?? "";
        isVacated = false;
        if (_addresses.TryFind(address, out to))
        {
            return true;
        }

        isVacated = _vacated.TryFind(address, out to);
        if (isVacated)
        {
            OnOutcome?.Invoke(from, to, envelope, "is lost: its receiver has left that address");
        }

        return isVacated;
    }

    private ulong _partitionCount;

    /// <summary>Connects one more server, which gets the next number.</summary>
    internal void Connect(ServerAddress address)
    {
        int number = _transports.Length;
        _transports = [.. _transports, new SimTransport(this, number)];
        _links = [.. _links, null];
        _side = [.. _side, 0];
        _addresses.Add(address.Value, number);
    }

    // Assigns each cloned server (a copy of a server's data) to a random side of the partition.
    private void AssignCloneSides()
    {
        _partitionCount++;
        for (int clone = _servers; clone < _side.Length; clone++)
        {
            _side[clone] = _draw.At(clone).At(_partitionCount).Below(Draw.OnlyValue, 2);
        }
    }

    // Returns the links of a sender. They are created for its first message, and extended if there are more servers by
    // now.
    private Link?[] RowOf(int from)
    {
        Link?[] row = _links[from] ?? [];
        if (row.Length < _transports.Length)
        {
            Array.Resize(ref row, _transports.Length);
            _links[from] = row;
        }

        return row;
    }

    // The draw keys of one message.
    private abstract class MessageKey
    {
        public const ushort IsDropped = 1;
        public const ushort IsLossReported = 2;
        public const ushort Delay = 3;
        public const ushort IsSlow = 4;
        public const ushort SlowDelay = 5;
        public const ushort IsReordered = 6;
        public const ushort IsDuplicated = 7;
        public const ushort DuplicateDelay = 8;
        public const ushort IsCorrupt = 9;
        public const ushort HasLateCopy = 10;
        public const ushort LateCopyDelay = 11;
        public const ushort IsInBurst = 12;
        public const ushort CorruptByte = 13;
        public const ushort CorruptBit = 14;
    }
}
