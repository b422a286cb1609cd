using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

// What the faults of the network mean for a byte stream, which neither loses, repeats nor reorders its bytes. A dropped message
// is retransmitted. A late copy becomes a long stall, so that a request arrives after its retry on another connection.
public sealed partial class SimNetwork
{
    private static readonly Duration _splitGapMean = Duration.Microseconds(200);

    /// <summary>How long a sender waits before it first repeats a lost segment, as on Linux.</summary>
    internal static Duration RetransmissionTimeout { get; } = Duration.Milliseconds(200);

    /// <summary>Returns whether a server has left an address, so that nothing responds there.</summary>
    internal bool IsVacated(ServerAddress address) => _vacated.Contains(address.Value);

    /// <summary>Ends the connection that carries a later byte of a link, after this many more.</summary>
    internal void CutStream(int from, int to, int bytes) => RequireLink(from, to).BytesBeforeCut = bytes;

    /// <summary>Makes a server lose the messages of another, and reset the streams that the other opens.</summary>
    internal void RefuseConnections(int from, int to, Action onEffect)
    {
        Link link = RequireLink(from, to);
        link.IsRefused = true;
        link.CutEffect.Add(onEffect);
    }

    /// <summary>Returns whether the streams that one server opens to another are reset.</summary>
    internal bool IsRefused(int client, int server) => LinkOf(client, server).IsRefused;

    /// <summary>Returns a number that changes whenever a fault resets the connections of a link.</summary>
    internal int ResetsOf(int from, int to) => LinkOf(from, to).BrokenConnection;

    /// <summary>Counts a reset as a fault's effect, because a stream has noticed it.</summary>
    internal void RecordReset(int from, int to) => LinkOf(from, to).BrokenEffect.Fire();

    /// <summary>Publishes a message that a stream carries. The result, if any, takes whether it was received.</summary>
    internal Action<bool>? RecordStreamed(int from, int to, in Envelope message)
    {
        Sent++;
        OnSent?.Invoke(from, message);
        return Recorder?.RecordStreamed(from, to, message);
    }

    /// <summary>Counts a message that was read from a stream.</summary>
    internal void RecordRead() => Delivered++;

    /// <summary>Decides when the bytes of one write arrive.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="to">The receiver.</param>
    /// <param name="bytes">How many there are.</param>
    /// <param name="message">The message that they complete, or one of <see cref="RaftMessageKind.None"/>.</param>
    /// <param name="splitsPerMille">How often the connection delivers a write in two parts without a fault.</param>
    internal Transmission Transmit(int from, int to, int bytes, in Envelope message, int splitsPerMille)
    {
        Link link = LinkOf(from, to);
        Draw draw = link.Draw.At(++link.Count);
        long departure = link.BytesPerSecond is int rate ? ReserveBandwidth(link, bytes, rate) : _timeline.Now;
        Duration latency = Options.DelayMin + draw.Around(MessageKey.Delay, Options.DelayMean);
        long arrival = departure + ((latency * Math.Max(link.Slowdown, Slowdown)) + link.Delay).Nanos;
        RecordSlowdown(link, isLast: true);
        Transmission whole = new(arrival, bytes, Duration.Zero, StreamEnd.None);
        if (bytes == 0)
        {
            return whole;
        }

        // Half of the time it is one of the last bytes, which are the payload of an entry.
        int range = draw.PerMille(SegmentKey.IsNearEnd, 500) ? Math.Min(bytes, 8) : bytes;
        int anyByte = bytes - 1 - draw.Below(MessageKey.CorruptByte, range);
        StreamEnd end = draw.PerMille(SegmentKey.IsOrderly, 500) ? StreamEnd.Close : StreamEnd.Reset;
        if (FindCut(link, bytes, anyByte, message, draw) is int cut)
        {
            Report(link, message, $"is cut off after {cut} of {bytes} bytes: {(end == StreamEnd.Close ? "closed" : "reset")}");
            return whole with { Bytes = cut, End = end };
        }

        if (FindStall(link, message, draw) is { } stall)
        {
            int before = draw.PerMille(SegmentKey.StallsAtStart, 500) ? 0 : anyByte;
            Report(link, message, $"stalls for {stall.Rounded()} after {before} of {bytes} bytes");
            return whole with { Bytes = before, Stall = stall };
        }

        return draw.PerMille(SegmentKey.IsSplit, splitsPerMille)
            ? whole with { Bytes = anyByte, Stall = draw.Around(SegmentKey.SplitGap, _splitGapMean) }
            : whole;
    }

    /// <summary>Returns whether a segment that is due is lost, so that its sender must repeat it, or how late it is.</summary>
    internal bool LosesSegment(int from, int to, in Envelope message, out Duration late)
    {
        Link link = LinkOf(from, to);
        late = Duration.Zero;
        bool isOnlyRefused = link is { IsRefused: true, IsBlocked: false, Cuts: 0 } && _side[from] == _side[to];
        return (!isOnlyRefused && TryDropAtCut(link, message)) || TryDropBulk(link, message)
            || TryDropInBurst(link, message, link.Draw.At(++link.Count)) || TryDropByRule(link, message, out late);
    }

    private int? FindCut(Link link, int bytes, int anyByte, in Envelope message, Draw draw)
    {
        link.BytesBeforeCut -= bytes;
        if (link.BytesBeforeCut is < 0 and int beyond)
        {
            link.BytesBeforeCut = null;
            return bytes + beyond;
        }

        if (link.ArmedReset is { } onEffect)
        {
            link.ArmedReset = null;
            Reset(link.From, link.To);
            onEffect();
            return anyByte;
        }

        bool isCorrupt = draw.PerMille(MessageKey.IsCorrupt, Options.CorruptPerMille);
        return InjectAndCount(isCorrupt, FaultKind.CorruptFrame, link, message) ? anyByte : null;
    }

    private Duration? FindStall(Link link, in Envelope message, Draw draw)
    {
        if (InjectAndCount(draw.PerMille(MessageKey.HasLateCopy, Options.LateCopyPerMille), FaultKind.LateCopy, link, message))
        {
            return draw.Around(MessageKey.LateCopyDelay, Options.LateMean);
        }

        if (InjectAndCount(draw.PerMille(MessageKey.IsSlow, Options.SlowPerMille), FaultKind.Delay, link, message))
        {
            return draw.Around(MessageKey.SlowDelay, Options.SlowMean);
        }

        bool isDropped = draw.PerMille(MessageKey.IsDropped, Options.DropPerMille);
        return InjectAndCount(isDropped, FaultKind.Drop, link, message) ? RetransmissionTimeout : null;
    }

    private void Report(Link link, in Envelope message, string outcome) =>
        OnOutcome?.Invoke(link.From, link.To, message, outcome);

    // The further draw keys of a write to a stream.
    private abstract class SegmentKey : MessageKey
    {
        public const ushort IsOrderly = 15;
        public const ushort StallsAtStart = 16;
        public const ushort IsSplit = 17;
        public const ushort SplitGap = 18;
        public const ushort IsNearEnd = 19;
    }
}

/// <summary>How a stream ends.</summary>
internal enum StreamEnd : byte
{
    None,

    /// <summary>The reader gets the end of the stream.</summary>
    Close,

    /// <summary>The reader gets an error.</summary>
    Reset,
}

/// <summary>What happens to the bytes of one write.</summary>
/// <param name="Arrival">When the first part arrives.</param>
/// <param name="Bytes">The length of that part.</param>
/// <param name="Stall">How much later the rest arrives.</param>
/// <param name="End">How the connection ends in place of the rest, if it does.</param>
internal readonly record struct Transmission(long Arrival, int Bytes, Duration Stall, StreamEnd End);
