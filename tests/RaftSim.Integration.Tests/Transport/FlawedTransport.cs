using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Wire;
using static RaftSim.Integration.Tests.Transport.Flaw;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>The ways in which a <see cref="FlawedTransport"/> breaks the contract.</summary>
public enum Flaw
{
    OpenHangs, DisposeHangs, DisposeKeepsAddress,
    SendHangs, SendHangsWhenFull, SendWaitsWhenFull, SendWaitsToConnect, RerouteHangs,
    ThrowsAfterDisposal, ThrowsForEmptyAddress, ThrowsForMalformedAddress, ThrowsForOversize, RerouteThrows,
    RefusesButDelivers, RefusesButDeliversAfterDisposal, StopsAfterOversize, LosesSome, DropsToItself, DeliversLocallyToo,
    LosesField, CorruptsLarge, Fabricates, LimitOneByteShort, LargeIsOvertaken,
    ReusesBuffer, ReusesLargeBuffer, ReusesDatagramBuffer, ReusesRingOfBuffers, SharesDecoder,
    LanesShareThread, DatagramSharesThread, LanesShareCapacity, ServersShareCapacity,
    UnboundedWhenStuck, UnboundedWhenDead, NeverReconnects,
    OpensWithoutHandler, ThrowsSubclass, KeepsHandlerOnNull, CallsHandlerTwice, OpenStreamHangs,
    OpenIgnoresToken, ReadIgnoresToken, WriteIgnoresToken,
    LosesByte, SwapsBytes, OneDirection, DiscardsUnreadAtClose, StreamsMix, OneStreamAtATime,
    StreamStaysOpen, StreamDisposeHangs, OpenedStreamsSurvive, AcceptedStreamsSurvive,
}

/// <summary>What the flawed transports of one test share. Disposing it ends the calls that hang.</summary>
internal sealed class FlawedHub(Flaw flaw) : IDisposable
{
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Flaw Flaw => flaw;

    public LoopbackHub Loopback { get; } =
        new() { QueueMessagesMax = flaw is UnboundedWhenStuck or UnboundedWhenDead ? int.MaxValue : 600 };

    public bool HasClosedStream { get; set; }

    public Task HangIf(bool condition) => condition ? _disposed.Task : Task.CompletedTask;

    public void Dispose() => _disposed.TrySetResult();
}

/// <summary>The loopback transport with one flaw.</summary>
internal sealed class FlawedTransport : IStreamTransport, IAsyncDisposable
{
    private const int Large = 1 << 20;

    private readonly Flaw _flaw;
    private readonly FlawedHub _hub;
    private readonly Action<Envelope> _received;
    private readonly LoopbackTransport _inner;
    private readonly Lock _delivering = new();
    private readonly HashSet<ServerAddress> _connected = [];
    private readonly Queue<Envelope> _held = [];
    private readonly ConcurrentDictionary<(Lane, int), ArrayBufferWriter<byte>> _buffers = new();
    private readonly WireDecoder _decoder = new();
    private Envelope? _refused;
    private Stream? _latest;
    private int _count;
    private bool _isDisposed;
    private bool _isBroken;

    public FlawedTransport(FlawedHub hub, ServerAddress address, Action<Envelope> received)
    {
        _flaw = hub.Flaw;
        _received = received;
        _hub = hub;
        HangIf(_flaw == OpenHangs);
        _inner = hub.Loopback.Connect(address, Receive);
        TakeStreams(null);
    }

    public bool TrySend(in Envelope envelope)
    {
        int bytes = PayloadBytes(envelope);
        HangIf(_flaw == SendHangs);
        WaitIf(_flaw == SendWaitsToConnect && _connected.Add(envelope.ToAddress));
        _isBroken |= _flaw == StopsAfterOversize && bytes > Limits.MessageBytesMax;
        return _flaw switch
        {
            ThrowsAfterDisposal when _isDisposed => throw new ObjectDisposedException("socket"),
            ThrowsForEmptyAddress when envelope.ToAddress.IsNone => throw new FormatException(),
            ThrowsForMalformedAddress when $"{envelope.ToAddress}".Contains(' ') => throw new FormatException(),
            ThrowsForOversize when bytes > Limits.MessageBytesMax => throw new InvalidDataException(),
            RefusesButDeliversAfterDisposal => _inner.TrySend(envelope) && !_isDisposed,
            LosesSome when ++_count == 400 => true,
            DropsToItself when envelope.ToAddress == _inner.Address => true,
            LimitOneByteShort when bytes > Large && Encode(envelope, new()).Length == Limits.MessageBytesMax => false,
            LanesShareCapacity when _refused is { } full && full.ToAddress == envelope.ToAddress && full.Lane != envelope.Lane
                => false,
            ServersShareCapacity when _refused is { } full && full.ToAddress != envelope.ToAddress => false,
            LargeIsOvertaken when bytes > Large => Hold(envelope),
            DeliversLocallyToo => Send(envelope) && DeliverLocally(envelope),
            LosesField => Send(envelope with { ToDisk = default }),
            _ => _isBroken || Send(envelope),
        };
    }

    public bool Reroute(ServerAddress address)
    {
        HangIf(_flaw == RerouteHangs);
        return _flaw == RerouteThrows ? throw new KeyNotFoundException() : false;
    }

    public void TakeStreams(Action<Stream>? opened)
    {
        if (opened is not null)
        {
            _inner.TakeStreams(stream =>
            {
                opened(Wrap(stream, isOpener: false));
                if (_flaw == CallsHandlerTwice && Interlocked.Increment(ref _count) == 1)
                {
                    opened(stream);
                }
            });
        }
        else if (_flaw != KeepsHandlerOnNull)
        {
            _inner.TakeStreams(_flaw == OpensWithoutHandler ? static stream => stream.Dispose() : null);
        }
    }

    public async Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default)
    {
        HangIf(_flaw == OpenStreamHangs || (_flaw == OneStreamAtATime && Interlocked.Increment(ref _count) > 1));
        try
        {
            return Wrap(await _inner.OpenStreamAsync(address, _flaw == OpenIgnoresToken ? default : cancellationToken), true);
        }
        catch (IOException) when (_flaw == ThrowsSubclass)
        {
            throw new EndOfStreamException();
        }
    }

    public ValueTask DisposeAsync()
    {
        HangIf(_flaw == DisposeHangs);
        _isDisposed = true;
        return _flaw == DisposeKeepsAddress ? default : _inner.DisposeAsync();
    }

    private static int PayloadBytes(in Envelope envelope) => envelope.Message.Kind == ServerMessageKind.Raft
        ? envelope.Message.Raft.Entries.ToArray().Sum(static entry => entry.Payload.Length)
        : 0;

    private static Memory<byte> Encode(in Envelope envelope, ArrayBufferWriter<byte> buffer)
    {
        buffer.ResetWrittenCount();
        WireCodec.Encode(envelope, buffer);
        return MemoryMarshal.AsMemory(buffer.WrittenMemory);
    }

    private bool Send(Envelope envelope)
    {
        if (!_inner.TrySend(envelope))
        {
            _refused = envelope;
            HangIf(_flaw == SendHangsWhenFull && _connected.Contains(envelope.ToAddress));
            WaitIf(_flaw == SendWaitsWhenFull && _connected.Contains(envelope.ToAddress));
            _isBroken |= _flaw == NeverReconnects && _connected.Contains(envelope.ToAddress);
            bool isHeld = _flaw is RefusesButDelivers or UnboundedWhenDead && Hold(envelope);
            return isHeld && _flaw == UnboundedWhenDead;
        }

        _connected.Add(envelope.ToAddress);
        while (_held.TryPeek(out Envelope held) && _inner.TrySend(held))
        {
            _held.Dequeue();
        }

        return true;
    }

    private bool Hold(in Envelope envelope)
    {
        _held.Enqueue(envelope);
        return true;
    }

    private bool DeliverLocally(in Envelope envelope)
    {
        _received(envelope);
        return true;
    }

    private void Receive(Envelope envelope)
    {
        bool isLarge = PayloadBytes(envelope) > Large;
        if (_flaw is ReusesBuffer or ReusesRingOfBuffers or CorruptsLarge
            || (_flaw == ReusesLargeBuffer && isLarge) || (_flaw == ReusesDatagramBuffer && envelope.Lane == Lane.Datagram))
        {
            int slot = _flaw == ReusesRingOfBuffers ? Interlocked.Increment(ref _count) % 1_024 : 0;
            ArrayBufferWriter<byte> buffer =
                _flaw == CorruptsLarge ? new() : _buffers.GetOrAdd((envelope.Lane, slot), static _ => new());
            Memory<byte> bytes = Encode(envelope, buffer);
            bytes.Span[bytes.Length / 3] ^= (byte)(_flaw == CorruptsLarge && isLarge ? 1 : 0);
            _ = WireCodec.TryDecode(bytes, out envelope, out _);
        }

        if (_flaw == SharesDecoder)
        {
            _ = _decoder.TryDecode(Encode(envelope, new()), out envelope, out _);
        }

        if (_flaw == LanesShareThread || (_flaw == DatagramSharesThread && envelope.Lane != Lane.Bulk))
        {
            lock (_delivering)
            {
                _received(envelope);
            }
        }
        else
        {
            _received(_flaw == Fabricates ? envelope with { FromDisk = default } : envelope);
        }
    }

    private FlawedStream Wrap(Stream stream, bool isOpener)
    {
        Stream? previous = Interlocked.Exchange(ref _latest, stream);
        return new(stream, _hub, isOpener) { Sink = _flaw == StreamsMix && !isOpener ? previous : null };
    }

    private void HangIf(bool condition) => _hub.HangIf(condition).Wait();

    private void WaitIf(bool condition) => _hub.HangIf(condition).Wait(millisecondsTimeout: 40);
}
