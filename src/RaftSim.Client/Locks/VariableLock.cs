using Medallion.Threading;

namespace RaftSim.Client;

/// <summary>
/// A distributed lock that this process holds. It is renewed in the background, and released when it is disposed.
/// </summary>
public sealed class VariableLock : IDistributedSynchronizationHandle
{
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _released = new();

    // A write is a lock-acquire. After the release, it would reacquire the lock on Nomad.
    private readonly SemaphoreSlim _writing = new(1);
    private readonly Lazy<Task> _release;
    private readonly Action _leaveQueue;

    internal VariableLock(LockClaim claim, Action leaveQueue, Action<string>? log)
    {
        Claim = claim;
        _leaveQueue = leaveQueue;
        _release = new(ReleaseAsync);
        _ = RenewLoopAsync(log);
    }

    /// <summary>The path of the variable.</summary>
    public string Path => Claim.Path;

    /// <summary>
    /// The fencing token: increases with each new holder. A paused process can outlive its lock, so send it to the services that
    /// the lock protects, and have them reject any token lower than the highest they have seen.
    /// </summary>
    public ulong FencingNumber => Claim.Index;

    /// <summary>
    /// Cancelled before the lock can expire: when 80 % of the TTL has passed without a renewal, or when one is refused. A
    /// release does not cancel it.
    /// </summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Why <see cref="Lost"/> was cancelled; <see langword="null"/> before that.</summary>
    public string? LossReason { get; private set; }

    /// <summary>
    /// Whether the holder may act now. It reads the clock, so it is accurate even immediately after a process pause.
    /// </summary>
    public bool IsHeld => !_released.IsCancellationRequested && !Lost.IsCancellationRequested && Claim.IsValid;

    CancellationToken IDistributedSynchronizationHandle.HandleLostToken =>
        _release.IsValueCreated ? throw new ObjectDisposedException(nameof(VariableLock)) : Lost;

    internal LockClaim Claim { get; }

    /// <summary>
    /// Replaces all items of the locked variable. If the lock is no longer held, it throws a <see cref="ClusterException"/> of
    /// the kind <see cref="ClusterErrorKind.Conflict"/>. A write whose outcome is unknown is not sent again.
    /// </summary>
    public async Task<Variable> PutAsync(IReadOnlyDictionary<string, string> items, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(items);
        await _writing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return IsHeld
                ? Variable.Of(await Claim.WriteAsync(items, cancellationToken).ConfigureAwait(false))
                : throw new ClusterException(
                    ClusterErrorKind.Conflict, LossReason ?? $"the lock of \"{Path}\" is no longer held");
        }
        finally
        {
            _writing.Release();
        }
    }

    /// <summary>Releases the lock. If no server responds, the lock expires instead.</summary>
    public ValueTask DisposeAsync() => new(_release.Value);

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => BlockingCall.Wait(_release.Value);

    private async Task RenewLoopAsync(Action<string>? log)
    {
        Task<string> renewal = Claim.RenewLoopAsync(_released.Token);
        await ((Task)renewal).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_released.IsCancellationRequested)
        {
            LossReason = renewal.IsCompletedSuccessfully
                ? await renewal.ConfigureAwait(false)
                : $"the lock of \"{Path}\" cannot be renewed: {renewal.Exception?.GetBaseException().Message}";

            // The holder's callbacks run on the thread pool, so that their exceptions do not end this method.
            _ = _lost.CancelAsync();
            _leaveQueue();
            log?.Invoke($"A lock was lost, because {LossReason}");
        }
    }

    private async Task ReleaseAsync()
    {
        _ = _released.CancelAsync();
        await _writing.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            await Claim.ReleaseAsync().ConfigureAwait(false);
        }
        finally
        {
            _writing.Release();
            _leaveQueue();
        }
    }
}
