using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Pipelines the parts of a restore with a sliding window. A part that arrives out of order is rejected without effect. It is
/// then retried, and the remaining parts are sent one at a time.
/// </summary>
/// <param name="write">Sends one part, given its sequence number.</param>
internal sealed class RestoreWindow(Func<ulong, ReadOnlyMemory<byte>, Task<ServerReply>> write)
{
    private const int PartsMax = 4;

    private readonly Queue<Part> _inFlight = new();
    private readonly Stack<byte[]> _free = new();
    private int _windowSize = PartsMax;
    private byte[]? _buffer;

    /// <summary>The number of parts so far.</summary>
    public ulong Count { get; private set; }

    /// <summary>The buffer for the next part.</summary>
    public Memory<byte> Buffer => _buffer ??= RentBuffer();

    /// <summary>
    /// Sends the start of <see cref="Buffer"/>, and waits for a free slot in the window. Returns the error of any part.
    /// </summary>
    public Task<ErrorReply?> SendAsync(int length)
    {
        _inFlight.Enqueue(
            new Part(Count, _buffer!, length, IsFirstInWindow: _inFlight.Count == 0, write(Count, Buffer[..length])));
        _buffer = null;
        Count++;
        return WaitAsync(isEnd: false);
    }

    /// <summary>Waits for all parts. Returns the error of any.</summary>
    public Task<ErrorReply?> EndAsync() => WaitAsync(isEnd: true);

    private byte[] RentBuffer() => _free.TryPop(out byte[]? free) ? free : new byte[Limits.CommandBytesMax];

    private async Task<ErrorReply?> WaitAsync(bool isEnd)
    {
        while (_inFlight.Count >= (isEnd ? 1 : _windowSize))
        {
            Part part = _inFlight.Dequeue();
            if (await part.Reply.ConfigureAwait(false) is ErrorReply error)
            {
                _windowSize = 1;
                bool mayRetry = !part.IsFirstInWindow && error.Kind is ServerErrorKind.Refused or ServerErrorKind.Busy;
                if (!mayRetry
                    || await write(part.Number, part.Bytes.AsMemory(0, part.Length)).ConfigureAwait(false) is ErrorReply)
                {
                    return error;
                }
            }

            _free.Push(part.Bytes);
        }

        return null;
    }

    private readonly record struct Part(ulong Number, byte[] Bytes, int Length, bool IsFirstInWindow, Task<ServerReply> Reply);
}
