namespace RaftSim.Testing;

/// <summary>
/// One direction of the connection between two servers in a <see cref="FaultyNetwork"/>. Streams behave as on TCP: they lose
/// nothing, and their data arrives late instead, even if the sender has died meanwhile. Thread-safe.
/// </summary>
public sealed class FaultyLink
{
    private const int DelayedMessagesMax = 4_096;

    // TCP's minimum retransmission timeout on Linux.
    private static readonly TimeSpan _retransmission = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly Prng _random;
    private readonly HashSet<Stream> _streams = [];
    private volatile TaskCompletionSource? _unblocked;
    private Task _delivering = Task.CompletedTask;
    private int _delayedMessages;
    private bool _refusesMessages;

    // Counts the resets, so that a delayed message can tell that its connection is gone.
    private int _resets;
    private int? _bytesUntilCut;

    internal FaultyLink(Prng random) => _random = random;

    /// <summary>The latency that is added to all messages and data. Not negative.</summary>
    public TimeSpan Latency
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.Zero);
            field = value;
        }
    }

    /// <summary>The percentage of messages that are lost, and of stream segments that are retransmitted. 0 to 100.</summary>
    public int LossPercent
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, 100);
            field = value;
        }
    }

    /// <summary>The number of one-way trips in the handshake that opens a stream.</summary>
    internal int HandshakeTrips { get; set; } = 1;

    /// <summary>Whether new streams are refused.</summary>
    internal bool IsRefusing { get; private set; }

    /// <summary>The number of streams so far, which is also the number of the latest one.</summary>
    internal int StreamCount { get; private set; }

    /// <summary>Reorders the data of streams, until the link is healed.</summary>
    internal IStreamInterceptor? Interceptor { get; set; }

    /// <summary>Blocks the link: messages are lost, and streams stall.</summary>
    public void Block()
    {
        lock (_gate)
        {
            _unblocked ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Breaks the streams that were opened in this direction, and refuses new ones. Messages still arrive.</summary>
    public void RefuseStreams()
    {
        lock (_gate)
        {
            IsRefusing = true;
        }

        BreakStreams();
    }

    /// <summary>Ends all faults of this link.</summary>
    public void Heal()
    {
        lock (_gate)
        {
            IsRefusing = false;
            Latency = TimeSpan.Zero;
            LossPercent = 0;
            _refusesMessages = false;
            _unblocked?.SetResult();
            _unblocked = null;
            Interceptor?.Release();
            Interceptor = null;
        }
    }

    /// <summary>
    /// Breaks and refuses all connections in this direction, also those for messages. Unlike <see cref="Block"/>, it lets the
    /// responses pass on streams that were opened in the other direction.
    /// </summary>
    internal void RefuseConnections()
    {
        lock (_gate)
        {
            IsRefusing = true;
            _refusesMessages = true;
        }

        Reset();
    }

    /// <summary>Breaks the streams that were opened in this direction, and loses the messages in transit.</summary>
    internal void Reset()
    {
        Interlocked.Increment(ref _resets);
        BreakStreams();
    }

    /// <summary>
    /// Closes one stream in an orderly way, when this many more bytes have passed in this direction. <see cref="Heal"/> keeps
    /// that pending. A link that has never had a stream loses its next message instead, since a part of one is never delivered.
    /// </summary>
    internal void CutAfter(int bytes)
    {
        lock (_gate)
        {
            _bytesUntilCut = bytes;
        }
    }

    /// <summary>Returns how many bytes of a stream's data arrive. If that is not all, the stream ends after them.</summary>
    internal int Pass(int bytes)
    {
        lock (_gate)
        {
            int passing = Math.Min(bytes, _bytesUntilCut ?? bytes);
            _bytesUntilCut = passing < bytes ? null : _bytesUntilCut - bytes;
            return passing;
        }
    }

    /// <summary>Drops a message, or delivers it now or after the latency. Returns false if it is refused.</summary>
    internal bool Send(Func<bool> deliver)
    {
        lock (_gate)
        {
            if (_unblocked is not null || DrawLoss())
            {
                return true;
            }

            if (StreamCount == 0 && _bytesUntilCut is not null)
            {
                _bytesUntilCut = null;
                return true;
            }

            if (_refusesMessages || _delayedMessages == DelayedMessagesMax)
            {
                return false;
            }

            if (Latency > TimeSpan.Zero || _delayedMessages > 0)
            {
                _delayedMessages++;
                _delivering = DeliverAsync(Task.WhenAll(_delivering, Task.Delay(Latency, TimeProvider.System)), deliver);
                return true;
            }
        }

        return deliver();
    }

    /// <summary>Registers a stream, so that it can be broken. Returns its number.</summary>
    internal int Add(Stream stream)
    {
        lock (_gate)
        {
            _streams.Add(stream);
            return ++StreamCount;
        }
    }

    /// <summary>Unregisters a stream that has ended.</summary>
    internal void Remove(Stream stream)
    {
        lock (_gate)
        {
            _streams.Remove(stream);
        }
    }

    /// <summary>Waits until data of a stream that is sent now would arrive.</summary>
    /// <param name="isPipelined">Whether it was sent while earlier data was in transit, so that its latency has passed.</param>
    internal async Task TransmitAsync(bool isPipelined)
    {
        TimeSpan delay = isPipelined ? TimeSpan.Zero : Latency;
        lock (_gate)
        {
            if (DrawLoss())
            {
                delay += _retransmission;
            }
        }

        await Task.Delay(delay, TimeProvider.System);
        while (_unblocked is { } unblocked)
        {
            await unblocked.Task;
        }
    }

    private bool DrawLoss() => LossPercent > 0 && _random.Chance((ulong)LossPercent, 100);

    private void BreakStreams()
    {
        Stream[] open;
        lock (_gate)
        {
            open = [.. _streams];
        }

        Array.ForEach(open, static stream => stream.Dispose());
    }

    private async Task DeliverAsync(Task due, Func<bool> deliver)
    {
        int resets = Volatile.Read(ref _resets);
        await due.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        if (_unblocked is null && resets == Volatile.Read(ref _resets))
        {
            deliver();
        }

        lock (_gate)
        {
            _delayedMessages--;
        }
    }
}
