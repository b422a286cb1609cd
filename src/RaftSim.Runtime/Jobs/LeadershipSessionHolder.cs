using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Exposes one leadership session as a task and a cancellation token. It has its own timer, so that the session expires on time
/// even if the server thread is stuck. Thread-safe.
/// </summary>
internal sealed class LeadershipSessionHolder : ILeadershipSessionHolder, IAsyncDisposable
{
    // Timers support at most 49 days.
    private static readonly Duration _timerMax = Duration.Seconds(86_400 * 49);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<ulong> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _ended = new();
    private readonly Func<MonoTime> _clock;
    private readonly ITimer _timer;
    private readonly Action<Exception> _callbackFailed;
    private MonoTime _expiresAt;
    private volatile Task? _cancelTask;

    /// <summary>Creates a holder whose session has not begun yet.</summary>
    /// <param name="clock">The server's clock.</param>
    /// <param name="time">The source of that clock.</param>
    /// <param name="callbackFailed">Receives exceptions thrown by cancellation callbacks.</param>
    public LeadershipSessionHolder(Func<MonoTime> clock, TimeProvider time, Action<Exception> callbackFailed)
    {
        _clock = clock;
        _callbackFailed = callbackFailed;
        _timer = time.CreateTimer(_ => End(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Token = _ended.Token;
    }

    /// <summary>Completes with the fencing token when the session begins.</summary>
    public Task<ulong> Started => _started.Task;

    /// <summary>Cancelled when the session ends.</summary>
    public CancellationToken Token { get; }

    /// <inheritdoc/>
    public bool IsActive => _cancelTask is null;

    /// <summary>Returns whether the session is still valid, and ends it if it has expired.</summary>
    public bool Revalidate()
    {
        lock (_gate)
        {
            if (_clock() >= _expiresAt)
            {
                End();
            }

            return IsActive;
        }
    }

    /// <inheritdoc/>
    public void Begin(ulong fencingToken, MonoTime expiresAt)
    {
        Extend(expiresAt);
        _started.SetResult(fencingToken);
    }

    /// <inheritdoc/>
    public void Extend(MonoTime expiresAt)
    {
        lock (_gate)
        {
            if (IsActive)
            {
                _expiresAt = expiresAt;
                Duration remaining = new(Math.Clamp((expiresAt - _clock()).Nanos, 0, _timerMax.Nanos));
                _timer.Change(remaining.ToTimeSpan(), Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Cancels the token immediately. Its callbacks run on the thread pool, so they cannot block the server.</summary>
    public void End()
    {
        lock (_gate)
        {
            _cancelTask ??= _ended.CancelAsync();
        }
    }

    /// <summary>Ends the session, and waits for the cancellation callbacks, which count as part of the run.</summary>
    public async ValueTask DisposeAsync()
    {
        End();
        await _timer.DisposeAsync().ConfigureAwait(false);
        try
        {
            await _cancelTask!.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _callbackFailed(e);
        }

        _ended.Dispose();
    }
}
