using Medallion.Threading;

namespace RaftSim.Client;

/// <summary>A lock that this program holds. It is renewed in the background, and released when it is disposed.</summary>
public sealed class VariableLock : IDistributedSynchronizationHandle
{
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _released = new();
    private readonly Lazy<Task> _release;
    private readonly Task _keeping;

    private VariableLock(LockClaim claim)
    {
        Claim = claim;
        _release = new(ReleaseAsync);
        _keeping = KeepAsync();
    }

    /// <summary>The path of the variable.</summary>
    public string Path => Claim.Path;

    /// <summary>
    /// A number that is higher for each later holder. A paused program can outlive its lock, so send it to the services that
    /// the lock protects, and let them refuse a lower one than they have seen.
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
    /// Whether the holder may act now. It reads the clock, so it is right even in the first moment after a pause.
    /// </summary>
    public bool IsHeld =>
        !_release.IsValueCreated && !Lost.IsCancellationRequested && Claim.Left(LockClaim.StopAt) > TimeSpan.Zero;

    CancellationToken IDistributedSynchronizationHandle.HandleLostToken =>
        _release.IsValueCreated ? throw new ObjectDisposedException(nameof(VariableLock)) : Lost;

    internal LockClaim Claim { get; }

    /// <summary>Releases the lock. If no server answers, the lock expires instead.</summary>
    public ValueTask DisposeAsync() => new(_release.Value);

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => _release.Value.GetAwaiter().GetResult();

    internal static async Task<VariableLock?> TryAcquireAsync(LockClaim claim, TimeSpan timeout, CancellationToken cancellation)
    {
        bool isHeld = false;
        try
        {
            isHeld = await claim.AcquireAsync(timeout, cancellation).ConfigureAwait(false);
            return isHeld ? new(claim) : null;
        }
        finally
        {
            await (isHeld ? Task.CompletedTask : claim.ReleaseAsync()).ConfigureAwait(false);
        }
    }

    private async Task KeepAsync()
    {
        Task<string> keeping = Claim.KeepAsync(_released.Token);
        await ((Task)keeping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_released.IsCancellationRequested)
        {
            LossReason = keeping.IsCompletedSuccessfully
                ? await keeping.ConfigureAwait(false)
                : $"the lock of \"{Path}\" cannot be renewed: {keeping.Exception?.GetBaseException().Message}";

            // A callback may dispose the lock, which waits for this method.
            _ = _lost.CancelAsync();
        }
    }

    private async Task ReleaseAsync()
    {
        await _released.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(false);
        await Claim.ReleaseAsync().ConfigureAwait(false);
    }
}
