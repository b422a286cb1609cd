using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Carries the segments of one end of a connection, in order. A lost one is repeated with a growing delay, also after the end was
/// closed, so it may arrive long after a partition.
/// </summary>
/// <param name="local">That end.</param>
/// <param name="splitsPerMille">How often a write arrives in two parts.</param>
internal sealed class SegmentSender(SimStream local, int splitsPerMille)
{
    // As for an orphaned socket on Linux: about 100 s.
    private const int RetransmissionsMax = 8;

    private readonly Queue<Segment> _segments = new();
    private readonly World _world = local.Sockets.World;
    private readonly int _from = local.Sockets.Server.Number;
    private readonly int _resets = local.Sockets.World.Network.ResetsOf(local.Sockets.Server.Number, local.Other);
    private int _retransmissions;
    private bool _hasEnded;
    private bool _isCut;

    private SimNetwork Network => _world.Network;

    private Action OnDue => field ??= Arrive;

    /// <summary>Sends a segment without bytes.</summary>
    public void Send(SegmentKind kind)
    {
        if (!_hasEnded)
        {
            Envelope none = local.Sockets.EnvelopeFor(local.Other, default);
            Enqueue(new(kind, none) { Arrival = Network.Transmit(_from, local.Other, bytes: 0, none, splitsPerMille).Arrival });
        }
    }

    /// <summary>Sends the bytes of a write, with the message that they complete, if any.</summary>
    public void Send(byte[] bytes, in RaftMessage completed)
    {
        if (_hasEnded)
        {
            return;
        }

        if (_world.Options.HashesContents)
        {
            _world.Tracer.Mix(TraceHash.Of(bytes, (ulong)_from));
        }

        Envelope message = local.Sockets.EnvelopeFor(local.Other, completed);
        bool isMessage = completed.Kind != RaftMessageKind.None;
        Action<bool>? recordOutcome = isMessage ? Network.RecordStreamed(_from, local.Other, message) : null;
        Transmission sent = Network.Transmit(_from, local.Other, bytes.Length, message, splitsPerMille);
        bool isSplit = sent.Bytes < bytes.Length;
        if (isSplit && sent.Bytes > 0)
        {
            Enqueue(new(SegmentKind.Data, message) { Bytes = bytes.AsMemory(..sent.Bytes), Arrival = sent.Arrival });
        }

        if (sent.End != StreamEnd.None)
        {
            _isCut = true;
            recordOutcome?.Invoke(false);
            Enqueue(new(sent.End == StreamEnd.Close ? SegmentKind.Close : SegmentKind.Reset, message) { Arrival = sent.Arrival });
            return;
        }

        Enqueue(new(SegmentKind.Data, message)
        {
            Bytes = isSplit ? bytes.AsMemory(sent.Bytes..) : bytes,
            Arrival = sent.Arrival + sent.Stall.Nanos,
            EndsMessage = isMessage,
            RecordOutcome = recordOutcome,
        });
    }

    private void Enqueue(Segment segment)
    {
        _hasEnded = segment.Kind is SegmentKind.Close or SegmentKind.Reset;
        _segments.Enqueue(segment);
        if (_segments.Count == 1)
        {
            _world.Loop.Schedule(segment.Arrival, OnDue);
        }
    }

    private void Arrive()
    {
        Segment segment = _segments.Peek();
        if (local.Sockets.IsPoweredOff || _retransmissions > RetransmissionsMax)
        {
            GiveUp();
        }
        else if (Network.ResetsOf(_from, local.Other) != _resets)
        {
            Network.RecordReset(_from, local.Other);
            local.Peer?.Reset();
            GiveUp();
        }
        else if (local.IsClient ? Network.IsRefused(_from, local.Other) : Network.IsRefused(local.Other, _from))
        {
            local.Peer?.Reset();
            GiveUp();
        }
        else if (local.Sockets.Of(local.Other) is not { IsPoweredOff: false } remote
            || Network.LosesSegment(_from, local.Other, segment.Message, out Duration late))
        {
            Retransmit();
        }
        else if (late > Duration.Zero && !segment.IsDelayed)
        {
            segment.IsDelayed = true;
            _world.Loop.Schedule(_world.Timeline.Now + late.Nanos, OnDue);
        }
        else if (segment.Kind == SegmentKind.Connect ? remote.Listener is not null : local.Peer is { IsOpen: true })
        {
            Deliver(segment, remote);
        }
        else if (Network.IsBlocked(local.Other, _from))
        {
            // The other side responds with a reset, which is lost.
            Retransmit();
        }
        else
        {
            GiveUp();
        }
    }

    private void Deliver(Segment segment, SimSockets remote)
    {
        _retransmissions = 0;
        _segments.Dequeue();
        if (_segments.TryPeek(out Segment? next))
        {
            _world.Loop.Schedule(next.Arrival, OnDue);
        }
        else if (_isCut)
        {
            local.Reset();
        }

        if (segment.Kind == SegmentKind.Connect)
        {
            Action<Stream> listener = remote.Listener!;
            SimStream accepted = remote.Open(_from, local.Decoder, isClient: false);
            accepted.Accept(local);
            remote.Process.Post(() => listener(accepted));
        }
        else
        {
            local.Acknowledge(segment.Bytes.Length);
            local.Peer!.Receive(segment);
        }
    }

    private void Retransmit() =>
        _world.Loop.Schedule(_world.Timeline.Now + (SimNetwork.RetransmissionTimeout.Nanos << _retransmissions++), OnDue);

    private void GiveUp()
    {
        _hasEnded = true;
        while (_segments.TryDequeue(out Segment? lost))
        {
            lost.RecordOutcome?.Invoke(false);
        }

        local.Reset();
    }
}
