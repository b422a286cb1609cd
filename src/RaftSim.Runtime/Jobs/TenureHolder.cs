using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Turns the server's decisions about one tenure into a task and a token. It has a timer of its own, so that the tenure also ends
/// in time when the server's thread is stuck. Thread-safe.
/// </summary>
internal sealed class TenureHolder : ITenureHolder, IAsyncDisposable
{
    // Timers refuse more than 49 days.
    private static readonly Duration _timerMax = Duration.Seconds(86_400 * 49);

    private readonly Lock _changing = new();
    private readonly TaskCompletionSource<ulong> _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _ended = new();
    private readonly MonotonicClock _clock;
    private readonly ITimer _timer;
    private readonly Action<Exception> _callbackFailed;
    private MonoTime _until;
    private volatile Task? _callbacks;

    /// <summary>Creates a holder that waits for its tenure.</summary>
    /// <param name="clock">The server's clock.</param>
    /// <param name="time">The source of that clock.</param>
    /// <param name="callbackFailed">Gets what callbacks of the token have thrown.</param>
    public TenureHolder(MonotonicClock clock, TimeProvider time, Action<Exception> callbackFailed)
    {
        _clock = clock;
        _callbackFailed = callbackFailed;
        _timer = time.CreateTimer(_ => End(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Token = _ended.Token;
    }

    /// <summary>Gives the fencing number when the tenure begins.</summary>
    public Task<ulong> Begun => _begun.Task;

    /// <summary>Cancelled when the tenure ends.</summary>
    public CancellationToken Token { get; }

    /// <inheritdoc/>
    public bool IsInterested => _callbacks is null;

    /// <summary>Returns whether the tenure lasts, and ends it if its time is over.</summary>
    public bool IsCurrent()
    {
        lock (_changing)
        {
            if (_clock.Now >= _until)
            {
                End();
            }

            return IsInterested;
        }
    }

    /// <inheritdoc/>
    public void Begin(ulong fencingNumber, MonoTime until)
    {
        Extend(until);
        _begun.SetResult(fencingNumber);
    }

    /// <inheritdoc/>
    public void Extend(MonoTime until)
    {
        lock (_changing)
        {
            if (IsInterested)
            {
                _until = until;
                Duration left = new(Math.Clamp((until - _clock.Now).Nanos, 0, _timerMax.Nanos));
                _timer.Change(left.ToTimeSpan(), Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Cancels the token at once. Its callbacks run on the thread pool, so they cannot hold up the server.</summary>
    public void End()
    {
        lock (_changing)
        {
            _callbacks ??= _ended.CancelAsync();
        }
    }

    /// <summary>Ends the tenure, and waits for the callbacks of its token, which are part of the run.</summary>
    public async ValueTask DisposeAsync()
    {
        End();
        await _timer.DisposeAsync().ConfigureAwait(false);
        try
        {
            await _callbacks!.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _callbackFailed(e);
        }

        _ended.Dispose();
    }
}
